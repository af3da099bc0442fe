#include "broker/tables/grace_periods.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/tables/metadata.h"
#include "sim/sim_test.h"

namespace rmq::broker {
namespace {

// The tables of a master of term 1 that has waited for "slow" for 5 s of a minute.
struct WaitingMaster {
  WaitingMaster(Context& context, sim::Simulation& sim)
      : ctx(context),
        config(StoreInFolder()),
        store(store::MessageStore::Open(ctx, sim.runtime(), config.ToStoreOptions(int64_t{1} << 30))
                  .value()),
        clients(ctx.executor(), nullptr),
        metadata(sim.runtime(), config, *store, clients) {
    metadata.Load(ctx).value();
    metadata.BecomeMaster(ctx, /*term=*/1, /*diverged=*/false).value();
    metadata.Start();
    periods().Resume(/*term=*/1, /*previous_term=*/0);
    Serve(seconds(5));
  }
  ~WaitingMaster() {
    metadata.Stop(ctx);
    store->Abort(ctx);
  }

  static BrokerConfig StoreInFolder() {
    BrokerConfig result;
    result.store_root = "store";
    return result;
  }
  GracePeriods& periods() { return metadata.grace_periods(); }
  seconds SecondsLeft() { return std::chrono::round<seconds>(periods().Left("slow", minutes(1))); }
  void Serve(seconds time) {
    Context limited = ctx.WithTimeout(time);
    periods().Run(limited, [this](Context&, GracePeriods::List& list) {
      list.Add("slow", {.left = periods().Left("slow", minutes(1))});
      return Result<void>();
    });
  }

  Context& ctx;
  BrokerConfig config;
  std::unique_ptr<store::MessageStore> store;
  ClientTable clients;
  Metadata metadata;
};

// META-30.
SIM_TEST(GracePeriods, CountOnlyTheTimeUpToTheLastRecordOfEachMaster) {
  WaitingMaster master(ctx, sim);
  ctx.SleepFor(minutes(5)).value();
  master.periods().Resume(/*term=*/3, /*previous_term=*/1);
  EXPECT_EQ(master.SecondsLeft(), seconds(56));

  master.Serve(seconds(1));
  master.periods().Resume(/*term=*/4, /*previous_term=*/3);
  EXPECT_EQ(master.SecondsLeft(), seconds(56));
}

// META-32. The master of term 2 is of an earlier release.
SIM_TEST(GracePeriods, BeginAfreshAfterAMasterThatWroteNoRecord) {
  WaitingMaster master(ctx, sim);
  master.periods().Resume(/*term=*/3, /*previous_term=*/2);
  EXPECT_EQ(master.SecondsLeft(), seconds(60));

  master.Serve(seconds(3));
  master.periods().Resume(/*term=*/4, /*previous_term=*/3);
  EXPECT_EQ(master.SecondsLeft(), seconds(58));
}

// META-31.
SIM_TEST(GracePeriods, AreRemovedByARecordOnlyIfTheyWereRecorded) {
  WaitingMaster master(ctx, sim);
  EXPECT_THAT(master.periods().Remove({"punctual"}), testing::IsEmpty());

  EXPECT_TRUE(GracePeriods::AwaitRemovals(ctx, master.periods().Remove({"slow"})).has_value());
  master.periods().Resume(/*term=*/2, /*previous_term=*/1);
  EXPECT_EQ(master.SecondsLeft(), seconds(60));
}

}  // namespace
}  // namespace rmq::broker
