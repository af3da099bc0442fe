// The reset commands on real files. src/ha/replica_file_test.cc tests what they change.
#include "storectl/reset_command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <vector>

#include "store/files/primary_file.h"
#include "storectl/command.h"

namespace rmq::storectl {
namespace {

class StorectlReset : public testing::Test {
 protected:
  StorectlReset() {
    std::filesystem::create_directories(root() + "/config");
    std::ofstream(root() + "/config/primary", std::ios::binary)
        << store::EncodePrimaryFile({.replica = R"({"storeId":"a1","term":4})"});
  }
  ~StorectlReset() override { std::filesystem::remove_all(root()); }

  static std::string root() {
    return testing::TempDir() + "/storectl_reset_" +
           testing::UnitTest::GetInstance()->current_test_info()->name();
  }
  static std::string StoredState() {
    std::ifstream file(root() + "/config/primary", std::ios::binary);
    const std::string bytes(std::istreambuf_iterator<char>(file), {});
    return store::DecodePrimaryFile(bytes).value().replica;
  }
  // Returns the exit code and all output.
  static std::pair<int, std::string> Reset(const std::vector<std::string>& words) {
    std::string text;
    const int code = RunResetCommand(words, text, text);
    return {code, text};
  }
};

// STORECTL-21, STORECTL-22.
TEST_F(StorectlReset, ChangesThePrimaryFile) {
  EXPECT_EQ(Reset({"reset-identity", root()}).first, kClean);
  EXPECT_EQ(StoredState(), R"({"storeId":"","term":4})");
  EXPECT_EQ(Reset({"reset-replica", root()}).first, kClean);
  EXPECT_EQ(StoredState(), "");
}

// STORECTL-23.
TEST_F(StorectlReset, ChangesNothingAfterAWrongCommandLine) {
  EXPECT_THAT(Reset({"reset-replica", root(), "--dry-run"}),
              testing::Pair(kUsage, testing::HasSubstr("takes one directory")));
  EXPECT_THAT(Reset({"reset-replica", root() + "/config"}),
              testing::Pair(kUsage, testing::HasSubstr("has no config/primary")));
  EXPECT_NE(StoredState(), "");
}

}  // namespace
}  // namespace rmq::storectl
