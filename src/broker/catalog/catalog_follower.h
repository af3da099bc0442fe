// CatalogFollower keeps this master's copy of the catalog up to date: it joins, follows the keeper,
// and asks the other groups when the keeper is away or is this group itself. One executor. Rules:
// spec/catalog.md.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/catalog/catalog_peers.h"
#include "broker/catalog/catalog_server.h"
#include "broker/catalog/join_plan.h"

namespace rmq::broker {

class CatalogFollower {
 public:
  // All outlive it.
  CatalogFollower(const LocalBroker& self, Metadata& metadata, Accounts& accounts,
                  TableChanges& changes, CatalogWriter& writer, CatalogServer& server,
                  CatalogPeers& peers)
      : self_(self),
        metadata_(metadata),
        table_(metadata.catalog()),
        accounts_(accounts),
        changes_(changes),
        writer_(writer),
        server_(server),
        peers_(peers),
        cursor_(table_.cursor()) {}

  // CATALOG-5: what comes before the first client. It fails only when `ctx` ends.
  Result<void> Prepare(Context& ctx, bool was_away);
  // Until `ctx` ends.
  void Run(Context& ctx);

  // Returns when this group has all that the keeper has for it. At once if it has not joined.
  Result<void> CatchUp(Context& ctx);
  // Takes what up to `most` other groups know and this one does not.
  Result<void> LearnFromOthers(Context& ctx, size_t most);

  enum class Joins : uint8_t { kNever, kWithoutDifferences, kAlways };
  // CATALOG-10. Returns the differences that it has found.
  Result<std::vector<std::string>> Join(Context& ctx, Joins joins);
  // Empties this group's copy. Its other tables stay as they are.
  Result<void> Leave(Context& ctx);

  // CatalogStatus::state and reason.
  [[nodiscard]] std::string_view state() const;
  [[nodiscard]] const std::string& reason() const { return reason_; }

 private:
  using PageTaker = std::function<Result<void>(wire::CatalogAnswer&)>;

  [[nodiscard]] bool is_new() const;
  Result<void> Step(Context& ctx);
  void NoteOutcome(Context& ctx, const Result<void>& outcome);
  Result<bool> FollowOnce(Context& ctx, bool waits);
  Result<void> ReadAll(Context& ctx, const std::string& broker, const PageTaker& take);
  Result<void> TakePage(Context& ctx, const std::string& broker, wire::CatalogAnswer& page);
  Result<std::optional<CatalogPeers::Summary>> FindSource(Context& ctx);
  Result<void> Found(Context& ctx);

  const LocalBroker& self_;
  Metadata& metadata_;
  CatalogTable& table_;
  Accounts& accounts_;
  TableChanges& changes_;
  CatalogWriter& writer_;
  CatalogServer& server_;
  CatalogPeers& peers_;
  CatalogCursor cursor_;  // The table's lags behind if a page had nothing new.
  std::string reason_;    // Empty: the last step has succeeded.
  bool differs_ = false;
  Tick next_survey_;
};

}  // namespace rmq::broker
