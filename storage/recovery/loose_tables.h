// Reads the records of a store from its tables alone, when no manifest lists them. Changes no file.
#pragma once

#include <string>

#include "storage/engine.h"

namespace torc::storage {

// As Engine::scan() over data_range(), with the join of what the tables in `dir` hold for each key.
// Records that were purged, or dropped with their partition, can be among them. Opens all tables at
// once, and fails if one of them cannot be read.
Status scan_loose_tables(const std::string& dir, const Engine::Visitor& visit);

}  // namespace torc::storage
