#include "apps/mqadmin/output.h"

#include "base/text.h"

namespace rmq::mqadmin {

Json JsonObject(std::initializer_list<Cell> cells) {
  std::string text;
  for (const Cell& cell : cells) {
    if (!text.empty()) text += ',';
    wire::AppendJsonString(text, cell.name);
    text += ':';
    text += cell.json.text;
  }
  return {"{" + text + "}"};
}

void AddCell(Json& object, const Cell& cell) {
  object.text.back() = ',';
  object.text += JsonObject({cell}).text.substr(1);
}

Json JsonList(const std::vector<Json>& items) {
  std::string text;
  for (const Json& item : items) {
    if (!text.empty()) text += ',';
    text += item.text;
  }
  return {"[" + text + "]"};
}

void Output::PrintLines(std::string_view text) {
  while (!text.empty()) Print("{}\n", TakePart(text, '\n'));
}

void Output::PrintBody(std::string_view body) {
  if (shell_.out_is_terminal) return Print("{}\n", body);
  Append(body);
  Append("\n");
}

void Output::Row(const Json& row) {
  if (!json_) return;
  Append(std::exchange(state_, kInArray) == kInArray ? ",\n" : "[\n");
  Append(row.text);
}

void Output::Whole(const Json& value) {
  if (!json_) return;
  state_ = kValueDone;
  Append(value.text + "\n");
}

void Output::Note(std::string_view text) {
  Flush();
  // Apache's servers end some remarks with a line of advice.
  shell_.err(Safe("{}: {}\n", speaker_, text.substr(0, text.find("\nSee http"))));
}

void Output::Report(const Error& error) {
  failed_ = true;
  Note(error.message().empty() ? error.ToString() : error.message());
}

void Output::Report(const std::vector<Error>& errors) {
  for (const Error& error : errors) Report(error);
}

void Output::Append(std::string_view text) {
  constexpr size_t kMostPending = 64 << 10;
  pending_ += text;
  if (pending_.size() >= kMostPending) Flush();
}

void Output::Flush() {
  if (!pending_.empty()) shell_.out(pending_);
  pending_.clear();
}

void Output::EndValue() {
  if (state_ == kInArray) Append("\n]\n");
  if (json_ && state_ == kNoValue && !failed_) Append("[]\n");
  state_ = kNoValue;
  Flush();
}

}  // namespace rmq::mqadmin
