"""Tests what tools/setup and cmake/clang.cmake choose, on a system whose programs are mocks."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
LISTED = re.findall(r"^[a-z][^\s{]*(?=\s)", (ROOT / "tools/packages.txt").read_text(), re.M)
UNVERSIONED = [name for name in LISTED if not name.endswith("-22")]
# What each tool prints when it is asked for its version.
TOOLS = {"g++": "16.2.0", "cmake": "cmake version 4.4.4", "python3": "Python 3.15.1",
         "javac": "javac 25", "mvn": "Apache Maven 3.10.3", "node": "v26.15.1", "npm": "11.6.2",
         "go": "go version go1.27.5 linux/amd64"}


def boost(version):
    return [f"libboost{version}-dev", f"libboost-context{version}-dev"]


def llvm(version):
    return [name.format(version) for name in (
        "clang-{}", "clang-format-{}", "clang-tidy-{}", "libclang-rt-{}-dev", "llvm-{}",
        "libc++-{}-dev", "libc++abi-{}-dev")]


class MockSystem(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("bash", "cat", "dirname", "env", "flock", "grep", "sed", "sort"):
            (self.home / name).symlink_to(shutil.which(name))

    def mock(self, name, script=""):
        (self.home / name).write_text(f"#!/usr/bin/env bash\n{script}\n")
        (self.home / name).chmod(0o755)

    def run_here(self, *command):
        return subprocess.run(command, cwd=self.home, capture_output=True, text=True, check=False,
                              env={"PATH": str(self.home), "HOME": str(self.home)})


class Setup(MockSystem):
    def setUp(self):
        super().setUp()
        for name, version in TOOLS.items():
            self.mock(name, f"echo {version}")

    def mock_apt(self, offered, installed=()):
        """Like a fresh system's, this apt knows no package before its first update."""
        (self.home / "mirror").write_text("".join(f"{name}\n" for name in UNVERSIONED + offered))
        (self.home / "status").write_text("".join(f"installed {name}\n" for name in installed))
        (self.home / "lists").touch()
        self.mock("id", "echo 0")
        self.mock("dpkg-query", "cat ~/status")
        self.mock("apt-cache", r"""
            printf 'libboost1.81-dev:\n  Installed: (none)\n  Candidate: (none)\n'
            while read -r name; do for pattern; do
              if [[ $name == $pattern ]]; then printf '%s:\n  Candidate: 1\n' "$name"; fi
            done; done < ~/lists""")
        self.mock("apt-get", r"""
            case $1 in
              indextargets) cat ~/lists ;;
              update) echo update >> ~/calls; cat ~/mirror > ~/lists ;;
              install) echo install >> ~/calls
                       printf 'installed %s\n' "$@" | grep -v -e ' -' -e ' install$' >> ~/status ;;
            esac""")

    def setup(self, *groups):
        return self.run_here(ROOT / "tools/setup", *groups)

    def assert_installs(self, group, versioned):
        done = self.setup(group)
        self.assertEqual(done.returncode, 0, done.stderr)
        installed = re.findall(r"installed (.*)", (self.home / "status").read_text())
        self.assertIn("libfmt-dev", installed)
        self.assertCountEqual([name for name in installed if name not in UNVERSIONED], versioned)

    def test_debian_12_gets_the_listed_versions(self):
        self.mock_apt(boost("1.74") + boost("1.81") + llvm(14) + llvm(22) + llvm(23))
        self.assert_installs("build", boost("1.81") + llvm(22))

    def test_a_second_setup_is_locked_out_while_apt_updates(self):
        self.mock_apt([])
        self.mock("apt-get", "flock --nonblock tools/setup cat /dev/null; echo $? > ~/second")
        self.setup("run")
        self.assertEqual((self.home / "second").read_text(), "1\n")

    def test_debian_13_gets_the_next_boost(self):
        self.mock_apt(boost("1.88") + boost("1.83") + llvm(22))
        self.assert_installs("run", [*boost("1.83"), "clang-22"])

    def test_versions_compare_as_numbers(self):
        self.mock_apt(boost("1.9") + boost("1.100") + llvm(9) + llvm(24) + llvm(23))
        self.assert_installs("run", [*boost("1.100"), "clang-23"])

    def test_an_installed_boost_is_completed_and_not_replaced(self):
        self.mock_apt(boost("1.83") + boost("1.88"), installed=["libboost1.88-dev"])
        self.assert_installs("run", boost("1.88"))

    def test_too_old_a_clang_is_left_out_and_causes_no_second_update(self):
        self.mock_apt(boost("1.74") + boost("1.83") + llvm(19))
        self.assert_installs("build", boost("1.83"))
        self.assertIn("apt does not offer: clang-22", self.setup("build").stdout)
        self.assertEqual((self.home / "calls").read_text(), "update\ninstall\n")

    def test_too_old_a_boost_is_named_and_nothing_is_installed(self):
        self.mock_apt(boost("1.74") + llvm(22))
        self.mock("c++")  # It finds that Boost's headers.
        done = self.setup("run")
        self.assertEqual(done.returncode, 1)
        self.assertIn("libboost-dev, 1.81 or later", done.stderr)
        self.assertEqual((self.home / "calls").read_text(), "update\n")

    def test_each_old_or_missing_tool_is_named_once_and_apt_is_not_called(self):
        self.mock_apt(boost("1.81") + llvm(22))
        self.mock("g++", "echo 12.2.0")
        self.mock("python3", "echo Python 3.9.2")
        self.mock("mvn", "echo JAVA_HOME names no Java 8.0; exit 1")
        (self.home / "node").unlink()
        done = self.setup("build", "lint", "interop", "browser")
        self.assertEqual(done.returncode, 1)
        self.assertEqual(done.stderr.splitlines()[1:], [
            f"  g++ 16 or later: {self.home}/g++ has version 12.2.0",
            f"  python3 3.15 or later: {self.home}/python3 has version 3.9.2",
            "  node 26 or later: it is not on the PATH",
            f"  mvn 3.10 or later: '{self.home}/mvn --version' fails"])
        self.assertFalse((self.home / "calls").exists())

    def test_the_listed_version_of_a_tool_and_later_ones_pass(self):
        self.mock_apt(boost("1.81") + llvm(22))
        self.mock("cmake", "echo cmake version 4.10.0")
        self.mock("g++", "echo 17.0.1")
        self.mock("mvn", r"printf '\e[1mApache Maven 3.10.0\e[m'")  # in bold
        done = self.setup("build", "lint", "interop")
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_running_the_servers_needs_no_python_java_go_or_node(self):
        self.mock_apt(boost("1.81") + llvm(22))
        for name in TOOLS.keys() - {"g++", "cmake"}:
            (self.home / name).unlink()
        self.assert_installs("run", [*boost("1.81"), "clang-22"])

    def test_without_apt_just_what_is_missing_is_named(self):
        self.mock("protoc")
        self.mock("c++", "! grep -q yaml.h")
        done = self.setup("run")
        self.assertEqual(done.returncode, 1)
        self.assertEqual(done.stderr.splitlines()[1:],
                         ["  ninja-build, for ninja", "  libyaml-dev, for <yaml.h>"])

    def test_without_apt_a_complete_system_passes(self):
        for name in ("c++", "ninja", "protoc", "git"):
            self.mock(name)
        done = self.setup("build")
        self.assertEqual((done.returncode, done.stderr), (0, ""))


class Clang(MockSystem):
    def choose(self, how, versions):
        for name, version in versions.items():
            self.mock(name, f"echo {version}")
        (self.home / "choose.cmake").write_text(
            f'include("{ROOT}/cmake/clang.cmake")\n'
            'get_filename_component(name "${CMAKE_CXX_COMPILER}" NAME)\nmessage("chose ${name}")\n')
        return self.run_here(shutil.which("cmake"), f"-DRMQ_CLANG={how}", "-P", "choose.cmake")

    def test_the_oldest_that_suffices_is_chosen(self):
        done = self.choose("required", {"clang++-19": "19.1.7", "clang++-23": "23.1.2",
                                        "clang++": "24.1.0", "clang++-24": "24.1.0"})
        self.assertEqual(done.stderr, "chose clang++-23\n")

    def test_one_without_a_number_in_its_name_is_chosen(self):
        self.assertEqual(self.choose("required", {"clang++": "22.1.8"}).stderr, "chose clang++\n")

    def test_too_old_a_one_fails_only_the_presets_that_require_clang(self):
        self.assertEqual(self.choose("preferred", {"clang++": "19.1.7"}).stderr, "chose \n")
        self.assertIn("needs clang 22 or later", self.choose("required", {}).stderr)


if __name__ == "__main__":
    unittest.main()
