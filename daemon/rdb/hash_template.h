// The hashes of Redis 8.10 that have only values, and take the names of their fields from a
// template. A file has each template once, before the keys that refer to it. A payload has its own.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "daemon/rdb/format.h"
#include "daemon/rdb/input.h"

namespace torc::rdb {

// The names of the fields, by the id of their template.
using HashTemplates = std::map<uint64_t, std::vector<std::string>>;

// Reads what follows Opcode::kHashTemplate, and adds it to the templates.
void read_hash_template(Input& input, HashTemplates& templates);

bool uses_template(Code code);
// Reads what follows the code. REQUIRES: uses_template(code).
void read_templated_hash(Input& input, Code code, const HashTemplates& templates,
                         const ElementVisitor& visitor);

}  // namespace torc::rdb
