// The files of JSON below storePathRootDir: topics, groups, offsets (CONFIG-FILE-1 to -6), and the
// damage of a log (STORE-75). The first byte chooses the file. Tables that can be loaded are
// changed, brought in line with a store, written and loaded again; one that can't is named.
#include <fmt/format.h>

#include "broker/config/broker_config.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"
#include "store_for_fuzz.h"
#include "wire/json_bean.h"

using namespace rmq;
using namespace rmq::fuzz;

namespace {

broker::BrokerConfig ConfigOfStore() {
  broker::BrokerConfig config;
  config.store_root = "store";
  return config;
}

// A store with the tables of a broker.
struct Tables {
  Tables(Context& ctx, sim::Simulation& sim)
      : store(store::MessageStore::Open(ctx, sim.runtime(), FuzzedStore()).value()),
        clients(ctx.executor(), [](std::string_view, const broker::ConsumerGroup&) {}),
        metadata(sim.runtime(), config, *store, clients) {}

  std::string Text(Context& ctx) {
    const auto rows = [&](const broker::StateMachine& table) {
      std::string json = table.TakeSnapshot(ctx).value()({});
      return json.substr(json.find(','));  // without the applied offset
    };
    return rows(metadata.topics()) + rows(metadata.groups()) + rows(metadata.cursors());
  }

  const broker::BrokerConfig config = ConfigOfStore();
  const std::unique_ptr<store::MessageStore> store;
  broker::ClientTable clients;
  broker::Metadata metadata;
};

// Returns the tables as they were loaded, and as they were written after a change.
std::pair<std::string, std::string> LoadChangeAndWrite(Context& ctx, sim::Simulation& sim) {
  Tables tables(ctx, sim);
  broker::Metadata& metadata = tables.metadata;
  const Result<void> loaded = metadata.Load(ctx);
  if (!loaded.has_value()) Violation(fmt::format("not again: {}", loaded.error().ToString()));
  std::string before = tables.Text(ctx);
  metadata.AdoptStoredTopics();
  Expect(metadata.BecomeMaster(ctx, /*term=*/0, /*diverged=*/false).has_value(), "no master");
  metadata.log().BecomeReplica();  // A master's file would lack a commit without a record.
  metadata.topics().RegistrationChanged();
  metadata.groups().Rebase(metadata.groups().applied_offset());
  metadata.cursors().Commit("fuzzed", "fuzzed", 0, QueueOffset{1});
  Expect(metadata.Save(ctx).has_value(), "not persisted");
  std::string after = tables.Text(ctx);
  tables.store->Close(ctx).value();
  return {std::move(before), std::move(after)};
}

void UseTables(const std::string& path, const std::string& text) {
  Simulate([&](Context& ctx, sim::Simulation& sim) {
    for (const auto& [file, bytes] : ValidStore()) sim.disk().WriteFile(file, bytes);
    sim.disk().WriteFile(path, text);
    Tables tables(ctx, sim);
    const Result<void> loaded = tables.metadata.Load(ctx);
    tables.store->Close(ctx).value();
    if (!loaded.has_value()) {
      Expect(loaded.error().message().find(path) != std::string::npos, "the file is not named");
      Expect(sim.disk().ReadFile(path).value() == text, "refused, but written");
      return;
    }
    // Bytes that are no UTF-8 are replaced the first time, which can make two keys one.
    LoadChangeAndWrite(ctx, sim);
    const std::string written = LoadChangeAndWrite(ctx, sim).second;
    Expect(LoadChangeAndWrite(ctx, sim).first == written, "what was written is read otherwise");
  });
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  Input input(data, size);
  const uint8_t choice = input.Byte();
  const std::string text = input.Rest();
  switch (choice % 4) {
    case 0:
      UseTables("store/config/topics.json", text);
      break;
    case 1:
      UseTables("store/config/subscriptionGroup.json", text);
      break;
    case 2:
      UseTables("store/config/consumerOffset.json", text);
      break;
    case 3: {
      const auto flags = static_cast<uint8_t>(choice & ~(kWhole | kRepaired));
      Files files = ValidStore();
      files["store/damage"] = text;
      ApplyFlags(files, flags);
      OpenAndUse(files, flags);
      break;
    }
  }
  return 0;
}
