// What `torc migration` shows people: the answer to TORC.MIGRATION as a line for logs, and with a
// bar and a row for each member for terminals. What the daemon says is not trusted: missing
// fields are shown as unknown. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace torc::ctl {

// "61.2 MB"; "?" for what is no number.
std::string bytes_text(const nlohmann::json& bytes);
// "3 min 20 s", likewise.
std::string seconds_text(const nlohmann::json& seconds);

// One line, without a line end.
std::string migration_line(const nlohmann::json& migration);
// Several lines: the bar, the members, what it waits for.
std::string migration_picture(const nlohmann::json& migration);

}  // namespace torc::ctl
