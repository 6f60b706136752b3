// Pipeline: the commands of one connection from their arrival to their answer. Requests on the same
// key run one after another, and so do those without a key: they are about the whole cluster, and a
// thousand at once would hold up all clients. Those that read all keys, or describe the cluster,
// wait for all before them. Others run concurrently. Answers leave in the order of the commands.
// The caller limits entries and bytes by asking has_room(). Owned by a Session.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "daemon/node/base/request.h"
#include "daemon/resp/commands/expiry_rule.h"
#include "daemon/resp/key_order.h"
#include "daemon/resp/record_guess.h"
#include "daemon/resp/rendering.h"
#include "daemon/resp/reply.h"
#include "daemon/resp/session.h"

namespace torc::resp {

class Pipeline {
 public:
  // `counts` as in Session.
  Pipeline(uint32_t session_id, const SessionLimits& limits, SessionEnv& env,
           CommandCounts* counts = nullptr);

  // Whether there is room for one more command, or one more key of the current command. REQUIRED
  // before each add_*.
  bool has_room() const;
  bool has_room_for_part() const;

  // What is added from now on belongs to this command, which has so many arguments behind its name.
  void begin(CommandNumber command, size_t arguments) {
    command_ = command;
    arguments_ = static_cast<uint32_t>(arguments);
  }
  // REQUIRES: the request is submitted or running.
  CommandNumber command_of(node::RequestId id) const {
    return ring_[static_cast<uint32_t>(id) & (ring_.size() - 1)].command;
  }

  // A command that is answered already.
  void add_text(std::string_view text);
  void add(Rendering rendering, Protocol protocol, node::Request request, ByteRange range = {});

  // A read of the same key, then `put`: if that has `expiry_of` set, only another expiry for the
  // value that was found, else a value that inherits the expiry. The answer shows what was read if
  // `rendering` is kValue. If the key turns out to be atomic, its leader does both in one step.
  struct ReadThenWrite {
    ExpiryRule expiry_rule;  // when the expiry may change
    node::Level read_level;
    node::PutRequest put;
  };
  void add_read_then_write(Rendering rendering, Protocol protocol, ReadThenWrite command);
  struct Exec {
    std::vector<QueuedAnswer> answers;
    std::vector<node::Request> questions;        // of those answers that are questions; few
    std::optional<node::AtomicRequest> request;  // none: it has no key
  };
  void add_transaction(Exec exec, Protocol protocol);
  // Ends a command whose keys were added as parts. Needs no room.
  void add_end(Rendering end, Protocol protocol);
  // Stands for the keys of the current command that have not been added. Needs no room.
  void add_abandoned_part(Rendering rendering, Protocol protocol);
  // Answers all that has no answer yet with an error. No reply may be passed in afterwards.
  void give_up();
  // Whether a key of the current command has failed, so that its remaining keys need not be
  // requested.
  bool unfinished_command_failed() const { return ends_ == 0 && gather_.failed(); }

  // Reads run ahead of the client on a guess of their size. True: there is no room for the value in
  // this reply, which is to be dropped. The key is read again when its answer is next, or nearly.
  bool postpone(node::RequestId id, const node::Reply& reply);
  // As in Session.
  void on_output_taken(bool waits);
  void on_reply(node::RequestId id, node::Reply reply);
  // Whether on_reply() would give this reply to the newest command, as its own or as a refusal that
  // it shares. REQUIRES: the request is running.
  bool is_for_newest(node::RequestId id, const node::Reply& reply);

  std::string& output() { return output_; }
  bool empty() const { return count_ == 0; }
  // Gives back what an empty pipeline does not need.
  void trim();
  bool overflowed() const { return overflowed_; }
  // Bytes of running requests, and of answers that are not in output() yet.
  size_t waiting_bytes() const { return running_bytes_ + waiting_bytes_ + gather_.bytes(); }
  // Bytes of answers that have not been taken.
  size_t answer_bytes() const { return output_.size() + waiting_bytes_ + gather_.bytes(); }
  // Memory of the entries, in use or not.
  size_t entry_bytes() const { return ring_.size() * sizeof(Entry) + key_order_.bytes(); }

 private:
  enum class State : uint8_t { kParked, kRunning, kPostponed, kDone };

  struct Entry {
    State state = State::kDone;
    Rendering rendering = Rendering::kText;
    Protocol protocol = Protocol::kResp2;
    CommandNumber command = 0;
    bool reads = false;             // counted in reads_ until done
    bool reads_atomically = false;  // and in atomic_reads_
    bool read_first = false;        // a ReadThenWrite that has not read yet
    bool had_no_room = false;       // at the Node, so it was postponed
    ExpiryRule expiry_rule;
    bool has_follower = false;
    node::Level read_level;
    uint32_t arguments = 0;    // of its command
    uint32_t follower = 0;     // the next entry of the same key
    size_t request_bytes = 0;  // counted in running_bytes_ until done
    size_t value_bytes = 0;    // that a ReadThenWrite has read; counted in value_bytes_ until done
    size_t small_bytes = 0;    // counted in small_bytes_ until done
    size_t shared_bytes = 0;   // counted in submitted_bytes_ while it runs
    uint64_t key_hash = 0;
    ByteRange range;
    // Nothing, or what may be submitted yet, or the answer (a Reply, or its text).
    std::variant<std::monostate, node::Request, node::Reply, std::string> content;

    bool awaits_second_try() const { return state == State::kPostponed && had_no_room; }
  };

  // Whether a value of this size may wait for the answers before it, or the rest of its MGET.
  bool may_hold(size_t bytes) const {
    return env_.has_room_to_hold(waiting_bytes_ + gather_.bytes() + bytes);
  }
  Entry& entry(uint32_t sequence) { return ring_[sequence & (ring_.size() - 1)]; }
  Entry& push(Rendering rendering, Protocol protocol);
  void enqueue(Entry& added, node::Request request);
  void submit(uint32_t sequence);
  void complete(uint32_t sequence, node::Reply reply);
  // Submits a read that was postponed, or one of all keys, if its turn has come and the output has
  // room.
  void read_again();
  // The next read has found no room, so no guess was to blame. Those that wait for a second try
  // fail with it, and not each after a wait of its own.
  void refuse_second_tries(const node::Reply& refusal);
  // Whether the client waits for this answer, and for no other before it.
  bool is_next(uint32_t sequence) const {
    return sequence == head_ && !waits_for_output_ && output_.size() < limits_.output_bytes_pause;
  }
  // Of values that were read ahead of the client.
  size_t ahead_bytes_max() const { return limits_.output_bytes_max / 4; }
  // Writes all answers that are next in order.
  void flush();
  void write(Entry& front);
  void write_part(const Entry& front, node::Reply& reply);
  void write_question(const Entry& front, node::Reply& reply);
  void count(CommandNumber command, bool failed);
  void count_key(CommandNumber command, const node::Reply& reply);
  void check_output();

  const uint32_t session_id_;
  const SessionLimits limits_;
  SessionEnv& env_;
  CommandCounts* const counts_;
  CommandNumber command_ = 0;
  uint32_t arguments_ = 0;

  // Entries by sequence number, which is also the low half of their request's id; size a power of
  // two.
  std::vector<Entry> ring_;
  uint32_t head_ = 0;  // the sequence of the oldest entry
  uint32_t count_ = 0;
  // There was memory for a larger ring when this one last became full. It is kept, since other
  // threads change what the env says, and has_room() must not change between two calls.
  bool may_grow_ = true;
  KeyOrder key_order_;

  // Of the entries with kTransaction, in order. Their texts count in waiting_bytes_.
  std::deque<std::vector<QueuedAnswer>> transactions_;
  Gather gather_;
  std::string output_;
  size_t ends_ = 0;             // ends of commands among the entries
  size_t running_bytes_ = 0;    // keys and values of requests without a reply
  size_t small_bytes_ = 0;      // of small requests, and the records that they send
  size_t submitted_bytes_ = 0;  // as in SessionEnv::on_submitted_bytes
  size_t value_bytes_ = 0;      // values that were read and go on in requests; the Node holds them
  size_t waiting_bytes_ = 0;    // answers that wait for their turn
  size_t reads_ = 0;            // requests under way that return a value
  size_t atomic_reads_ = 0;     // of them
  size_t read_bytes_expected_;
  RecordGuess record_guess_;
  bool waits_for_output_ = false;  // that was taken, and is not sent yet
  bool overflowed_ = false;
};

}  // namespace torc::resp
