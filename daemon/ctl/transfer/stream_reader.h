// Reads one stream in pages, as the commands that rebuild it: its entries, its last id, and its
// groups with their consumers and pending entries. A pending entry whose message is deleted is left
// out, since XCLAIM cannot make one. It asks only for reads.
#pragma once

#include <expected>
#include <string>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

// How the reading of a key in pages has ended.
struct PagesEnd {
  std::string error{};           // of the server, about this key
  long long expires_at_ms = -1;  // as PEXPIRETIME answers
  bool has_changed = false;      // so that the pages do not fit together
};

// It does not end the cutter. An error is about the server or the sink, not about the key.
std::expected<PagesEnd, std::string> read_stream(Client& client, const std::string& key,
                                                 PieceCutter& cutter);

// A text or a number. Empty if it is null or missing.
std::string word_at(const redisReply& array, size_t index);
// Of the names and values that XINFO answers with.
std::string word_named(const redisReply& pairs, std::string_view name);
// The end of XSETID, from the answer to XINFO STREAM.
Words last_id_words(const redisReply& stream);
// The end of XGROUP CREATE or SETID, from a group in the answer to XINFO GROUPS.
Words position_words(const redisReply& group);
Words joined(Words first, const Words& second);

}  // namespace torc::ctl
