#include "daemon/rdb/hash_template.h"

#include <span>

#include "daemon/rdb/packed_list.h"

namespace torc::rdb {
namespace {

constexpr const char* kMalformedTemplate = "a template of hashes is malformed";

using FieldNames = std::vector<std::string>;

// An empty name takes one byte of input but far more memory, so the allowance is asked for that.
FieldNames read_plain_names(Input& input) {
  FieldNames names;
  for (uint64_t left = input.length();
       input.counts_down(left) && input.is_allowed(sizeof(std::string));) {
    names.push_back(input.string());
  }
  return names;
}

FieldNames read_own_template(Input& input) {
  constexpr uint64_t kPacked = 0;
  constexpr uint64_t kPlain = 1;
  const uint64_t form = input.length();
  if (form == kPlain) return read_plain_names(input);
  if (form != kPacked) input.fail(kMalformedTemplate);
  FieldNames names;
  const std::string bytes = input.string();
  for (PackedList list(input, Packing::kListpack, bytes);
       list.has_more() && input.is_allowed(sizeof(std::string));) {
    names.push_back(list.next());
  }
  return names;
}

std::span<const std::string> find_template(Input& input, const HashTemplates& templates,
                                           uint64_t id) {
  const auto found = templates.find(id);
  if (found != templates.end()) return found->second;
  input.fail("a hash refers to a template that is missing");
  return {};
}

void visit_fields(Input& input, std::span<const std::string> names,
                  const std::function<std::string()>& next_value, const ElementVisitor& visitor) {
  for (const std::string& name : names) {
    const std::string value = next_value();
    if (input.failed()) return;
    visitor({name, value});
  }
}

}  // namespace

void read_hash_template(Input& input, HashTemplates& templates) {
  const uint64_t id = input.length();
  if (!templates.emplace(id, read_plain_names(input)).second) input.fail(kMalformedTemplate);
}

bool uses_template(Code code) {
  return code >= Code::kHashListpackWithTemplate && code <= Code::kHashWithTemplateId;
}

void read_templated_hash(Input& input, Code code, const HashTemplates& templates,
                         const ElementVisitor& visitor) {
  using enum Code;
  const bool has_own = code == kHashWithTemplate || code == kHashListpackWithTemplate;
  const FieldNames own = has_own ? read_own_template(input) : FieldNames();
  std::span<const std::string> names = own;

  if (code == kHashWithTemplate || code == kHashWithTemplateId) {
    if (!has_own) names = find_template(input, templates, input.length());
    return visit_fields(input, names, [&input] { return input.string(); }, visitor);
  }

  // A listpack begins with the id of a template, even if the hash has brought its own.
  const std::string bytes = input.string();
  PackedList values(input, Packing::kListpack, bytes);
  const uint64_t id = values.next_number();
  if (!has_own) names = find_template(input, templates, id);
  visit_fields(input, names, [&values] { return values.next(); }, visitor);
  if (values.has_more()) input.fail("a hash has more values than its template has fields");
}

}  // namespace torc::rdb
