#include "apps/mqadmin/member_differences.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rmq::mqadmin {
namespace {

// "2 members: a, b". A broker lists only the first client ids.
std::string MembersInWords(int64_t count, const std::vector<std::string>& client_ids) {
  if (count == 0) return "no member now; its last one may be restarting";
  return fmt::format("{} member{}: {}{}", count, count == 1 ? "" : "s", fmt::join(client_ids, ", "),
                     count > std::ssize(client_ids) ? ", ..." : "");
}

std::vector<std::string> MemberLines(const wire::TopicDifference& difference) {
  std::vector<std::string> lines;
  lines.reserve(difference.filters.size() + 1);
  for (const wire::FilterOfMembers& filter : difference.filters) {
    lines.push_back(fmt::format("{} \"{}\" has {}", filter.expression_type, filter.expression,
                                MembersInWords(filter.member_count, filter.client_ids)));
  }
  if (difference.unsubscribed_count > 0) {
    lines.push_back(
        "The topic is not read by " +
        MembersInWords(difference.unsubscribed_count, difference.unsubscribed_client_ids));
  }
  return lines;
}

// A broker does not look past the message at which a queue is blocked, so it has no count for
// those.
std::string WaitingLine(std::string_view broker_name, const wire::TopicDifference& difference) {
  const std::string line =
      fmt::format("Waiting on {} for a member that selects them:", broker_name);
  const std::string messages =
      fmt::format("{} message{}", difference.owed_count, difference.owed_count == 1 ? "" : "s");
  const auto& blocked = difference.blocked_queue_ids;
  if (blocked.empty()) return fmt::format("{} {}", line, messages);
  return fmt::format("{} the next messages of queue{} {}{}", line, blocked.size() == 1 ? "" : "s",
                     fmt::join(blocked, ", "),
                     difference.owed_count > 0 ? ", and " + messages : "");
}

}  // namespace

const wire::TopicDifference* FindDifference(const DifferencesByBroker& differences,
                                            const std::string& broker_name,
                                            std::string_view topic) {
  const auto of_broker = differences.find(broker_name);
  if (of_broker == differences.end()) return nullptr;
  const auto found = std::ranges::find(of_broker->second, topic, &wire::TopicDifference::topic);
  return found == of_broker->second.end() ? nullptr : &*found;
}

void PrintDifferences(Output& out, const DifferencesByBroker& differences) {
  using Lines = std::vector<std::string>;
  std::map<std::pair<std::string, Lines>, Lines> paragraphs;  // by topic and members
  for (const auto& [broker_name, topics] : differences) {
    for (const wire::TopicDifference& difference : topics) {
      paragraphs[{difference.topic, MemberLines(difference)}].push_back(
          WaitingLine(broker_name, difference));
    }
  }
  for (const auto& [head, waiting] : paragraphs) {
    const auto& [topic, members] = head;
    out.Print("\nMembers differ in {}:\n", topic);
    for (const std::string& line : members) out.Print("  {}\n", line);
    for (const std::string& line : waiting) out.Print("  {}\n", line);
  }
}

}  // namespace rmq::mqadmin
