"""A cluster at two sites, 50 ms apart, is switched, cut, taken over and recovered (docs/sites.md).

It has two replica groups, a catalog, TLS and users. At each site Apache's remoting and gRPC clients
for Java send plain, ordered, timed and transactional messages, with default settings and without a
restart. Each site has an application with consumer groups of its own, which must receive the
messages of both sites. `-rP` prints how long each step takes.
"""

import itertools
import re
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from lib.closed_cluster import APP
from lib.groups import SMALL_FILES
from lib.site_clients import (
    SUITE, TOPICS, Message, SiteClient, await_delivery, running_client, summary)
from lib.two_sites import BROKERS_PER_SITE, CLUSTER, Site, TwoSites, tls

pytestmark = [pytest.mark.named, pytest.mark.clients(SUITE)]
BROKER_NAMES = ("broker-a", "broker-b")
APPLICATIONS = ("east", "west")  # Each is named after the site at which it starts.


class Scene(NamedTuple):
    cluster: TwoSites
    east: SiteClient
    west: SiteClient

    def acked(self):
        return self.east.acked() | self.west.acked()

    def await_acks(self, count=8):
        for client in (self.east, self.west):
            client.await_acks(count)

    def await_delivery(self, wanted):
        for application in APPLICATIONS:
            await_delivery(wanted, application, (self.east, self.west))


def create_topics_and_user(site: Site):
    for topic, message_type in TOPICS.items():
        site.mqadmin(f"updateTopic {CLUSTER} -t {topic} -r 2 -w 2 -a +message.type={message_type}")
        for application in APPLICATIONS:
            site.mqadmin(f"updateSubGroup {CLUSTER} -g {application}-{topic} "
                         f"-o {str(message_type == 'FIFO').lower()}")
    site.mqadmin(f"createUser {CLUSTER} -u {APP.name} -p {APP.secret}")
    site.mqadmin(f"createAcl {CLUSTER} -s User:{APP.name} -r Topic:*,Group:* -a Pub,Sub -d Allow")


@pytest.fixture(params=BROKERS_PER_SITE)
def scene(request: pytest.FixtureRequest, directory: Path, binaries: Path) -> Iterator[Scene]:
    """The east is the home, and all kinds of messages flow."""
    with (tls(directory) as authority,
          TwoSites(directory, binaries, request.param, BROKER_NAMES) as cluster):
        cluster.start(SMALL_FILES)
        create_topics_and_user(cluster.east)
        with (running_client(cluster.east, authority.client_options()) as east,
              running_client(cluster.west, authority.client_options()) as west):
            for client, application in zip((east, west), APPLICATIONS, strict=True):
                client.tell(f"consume {application}")
            for client in (east, west):
                client.tell("send")
            scene = Scene(cluster, east, west)
            scene.await_acks()
            scene.await_delivery(scene.acked())
            yield scene


def report(text):
    print(time.strftime("%T", time.gmtime()), text, flush=True)


def move(scene: Scene, site: Site, command: str):
    """Runs the command at `site`, and waits until that site's clients send again."""
    began = time.monotonic()
    output = site.mqadmin(f"{command} {CLUSTER} -z {site.name}")
    ended = time.monotonic()
    report(f"{command} to the {site.name} took {ended - began:.1f} s\n{output}")
    assert output.count(f"is served by the site {site.name}") == len(BROKER_NAMES)
    client = scene.east if site is scene.cluster.east else scene.west
    client.await_acks()
    for topic in TOPICS:
        times = [at - began for at, sent in client.events("acked", began) if sent.topic == topic]
        failed = sum(sent.topic == topic for _, sent in client.events("failed", began))
        pause = max(later - earlier for earlier, later in itertools.pairwise(times))
        report(f"  {topic}: {failed} sends failed, the first was acknowledged after "
               f"{times[0]:.1f} s, and the longest pause after it was {pause:.1f} s")
    return output


def switch(scene: Scene, site: Site):
    move(scene, site, "switchSite")
    scene.await_acks()
    scene.await_delivery(scene.acked())
    scene.cluster.await_whole(site)
    report("all messages so far are delivered")


def finish(scene: Scene):
    """Stops the sends. All acknowledged messages must arrive, and none that was rolled back."""
    for client in (scene.east, scene.west):
        client.tell("stop")
    scene.await_delivery(scene.acked())
    for application in APPLICATIONS:
        received = scene.east.received(application) + scene.west.received(application)
        assert not [message for message in received if message.is_rolled_back()]
        report(f"{len(scene.acked())} messages were acknowledged; the application {application} "
               f"has them all, and {len(received) - len(set(received))} duplicates")


def expect_order(received: list[Message]):
    """Of the first deliveries in each message group."""
    last = {}
    for message in dict.fromkeys(received):
        if TOPICS[message.topic] == "FIFO":
            assert message.number > last.get(message.message_group(), -1), message
            last[message.message_group()] = message.number


@pytest.mark.seconds(150)
def test_switch_there_and_back_loses_nothing(scene: Scene):
    switch(scene, scene.cluster.west)
    switch(scene, scene.cluster.east)
    finish(scene)
    expect_order(scene.east.received("east"))
    expect_order(scene.west.received("west"))
    for name, client in zip(APPLICATIONS, (scene.east, scene.west), strict=True):
        failed = [sent for _, sent in client.events("failed")]
        report(f"failed sends in the {name}: {summary(failed)}")


def await_committed_offsets(scene: Scene) -> set[Message]:
    """Returns messages that are behind the offsets which both applications have committed."""
    consumed = set(scene.east.received("east")) & set(scene.west.received("west"))
    scene.await_acks(count=48)  # That takes 12 s, and remoting consumers commit every 5 s.
    return consumed


def take_over(scene: Scene):
    """Cuts the link and takes over in the west, to which the east's application also moves."""
    cluster, east, west = scene
    consumed = await_committed_offsets(scene)
    copied = scene.acked()
    cluster.await_copy(cluster.east)
    cluster.link.is_cut = True
    cut = time.monotonic()
    waiting = copied - set(west.received("west"))
    report(f"the link is cut; the west waits for {summary(waiting)}")
    assert {sent.topic for sent in waiting} >= {
        topic for topic, kind in TOPICS.items() if kind in ("DELAY", "TRANSACTION")}
    east.await_acks()

    assert move(scene, cluster.west, "takeOverSite --acceptLoss").count(" takeover ") == 2
    served = time.monotonic()
    west.tell("consume east")
    fresh = west.acked(since=served)
    await_delivery(copied | fresh, "west", [west])
    report("the west's application has the copy's timers and transactions, and new messages")
    await_delivery(fresh, "east", [west])
    report("the east's application has the new messages in the west")
    for application in APPLICATIONS:
        again = consumed.intersection(west.received(application, since=cut))
        assert not again, f"{application} has lost its offsets: {summary(again)}"


def recover(scene: Scene):
    cluster, east, west = scene
    east.await_acks()
    stranded = east.acked() - set(west.received("west"))
    assert {sent.topic for sent in stranded} == set(TOPICS)
    cluster.link.is_cut = False
    report(f"the link is back; only the east has {summary(stranded)}")
    report(f"the east follows\n{cluster.await_followers(cluster.west)}")
    assert cluster.west.run("mqadmin", f"haStatus {CLUSTER}").returncode == 1

    listed = cluster.west.mqadmin(f"listRecoverable {CLUSTER}")
    report(f"listRecoverable\n{listed}")
    for saved in re.findall(r"saved-[0-9a-f]+", listed):
        output = cluster.west.mqadmin(f"recoverMessages {CLUSTER} -i {saved} --allowLate")
        report(f"recoverMessages {saved}\n{output}")
    cluster.await_whole(cluster.west)
    report("catalogStatus and haStatus pass")
    scene.await_acks()
    scene.await_delivery(scene.acked())
    report("all messages so far are delivered")


@pytest.mark.seconds(300)
@pytest.mark.timeout(900)
def test_takeover_and_recovery_deliver_all_that_was_acknowledged(scene: Scene):
    take_over(scene)
    recover(scene)
    switch(scene, scene.cluster.east)
    finish(scene)
