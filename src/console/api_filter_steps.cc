// The steps by which a subscription takes a message or leaves it out (CONSOLE-26).
#include <fmt/format.h>

#include "base/trim.h"
#include "console/handlers.h"
#include "console/messages.h"
#include "wire/java_hash.h"

namespace rmq::console {
namespace {

Json StepRow(int depth, std::string_view text, std::optional<bool> holds, const Json& values) {
  return Json::Object({{"depth", depth}, {"text", text}, {"holds", holds}, {"values", values}});
}

Json StepsOfCondition(const Filter& filter, const client::MessageExt& message) {
  Json steps = Json::Array();
  for (const auto& step : filter.condition()->Explain(message.properties.ToString())) {
    Json values = Json::Object({});
    for (const std::string& name : step.names) values.Set(name, message.properties.Find(name));
    const std::string_view text =
        std::string_view(filter.expression()).substr(step.begin, step.end - step.begin);
    steps.Push(StepRow(step.depth, Trim(text, kLineBlanks), step.holds, values));
  }
  return steps;
}

// A broker compares the hash that the ConsumeQueue has, a consumer the tag itself.
Json StepsOfTags(const Filter& filter, const client::MessageExt& message) {
  const std::string_view own = message.tags();
  const int64_t code = wire::JavaStringHash(own);
  Json steps = Json::Array().Push(
      StepRow(0, filter.expression(), filter.Matches(message), Json::Object({})));
  for (const std::string& tag : filter.tags().tags()) {
    const int64_t wanted = wire::JavaStringHash(tag);
    steps.Push(StepRow(1, tag, tag == own, Json::Object({{"TAGS", Json::TextOrNull(own)}})));
    steps.Push(StepRow(2, fmt::format("tagsCode = {}", wanted), wanted == code,
                       Json::Object({{"tagsCode", Json::Offset(code)}})));
  }
  return steps;
}

}  // namespace

Reply GetFilterSteps(Call& call) {
  RMQ_TRY(const Filter filter, Filter::From(call.input));
  RMQ_TRY(const client::MessagePtr message, FetchMessage(call, call.names));
  return Json::Object({{"steps", filter.condition().has_value() ? StepsOfCondition(filter, *message)
                                                                : StepsOfTags(filter, *message)}});
}

}  // namespace rmq::console
