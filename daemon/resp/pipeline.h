// Pipeline: the commands of one connection from their arrival to their answer. They happen in their
// order. One batch runs at a time: a row of requests on single keys or of transactions, whose order
// the Node keeps, a row of PUBLISH, or any other request alone.
//
// A value is first asked for as a small one. If it is large, the Node tells only its size, and it
// is asked for again with a permit. Permits are taken in the order of the answers and held until
// these are sent, so nothing that was read is dropped. Owned by a Session.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/burst.h"
#include "daemon/resp/message_queue.h"
#include "daemon/resp/rendering.h"
#include "daemon/resp/request_traits.h"
#include "daemon/resp/session_env.h"
#include "daemon/resp/wire.h"

namespace torc::resp {

class CommandTimer;

class Pipeline {
 public:
  // `budget` and `counts` as in Session.
  Pipeline(uint32_t session_id, const SessionLimits& limits, SessionEnv& env, Budget& budget,
           CommandCounts* counts, CommandTimer& timer);
  ~Pipeline() { budget_.running -= is_blocked_ ? 0 : running_; }

  // Whether there is room for one more command, or one more key of the current command. REQUIRED
  // before each add_*.
  bool has_room() const {
    return !has_barrier_ && has_room_for_part() && answer_bytes() < pause_bytes();
  }
  bool has_room_for_part() const;

  // What is added from now on belongs to this command, which has so many arguments behind its name.
  // The answer of a silent one is counted, but not sent.
  void begin(CommandNumber command, size_t arguments, bool is_silent = false) {
    command_ = command;
    is_silent_ = is_silent;
    arguments_ = static_cast<uint32_t>(arguments);
  }

  // A command that is answered already.
  void add_text(std::string_view text);
  // `bytes`, here and below: of the request, unless a permit covers them.
  void add(Rendering rendering, Protocol protocol, node::Request&& request, size_t bytes);

  // A read whose reply is what this command makes of the value.
  void add_call(ReadCall call, Protocol protocol, node::Request&& request, size_t bytes);
  // There is no room until what was added last is answered.
  void make_barrier();
  // A message for a subscriber. It does not wait for answers.
  void add_message(const node::MessageReply& message, Protocol protocol);

  struct Exec {
    std::vector<QueuedAnswer> answers;
    std::vector<node::Request> questions;  // of those answers that are questions; few
    std::optional<node::Request> request;  // none: it has no step
  };
  void add_transaction(Exec exec, Protocol protocol, size_t bytes);
  // Ends a command whose keys were added as parts. Needs no room.
  void add_end(Rendering end, Protocol protocol);
  // Stands for the keys of the current command that have not been added. Needs no room.
  void add_abandoned_part(Rendering rendering, Protocol protocol);
  // Keeps the permit of the command that was added last until that is answered.
  void hold(node::Permit permit);
  // Submits the next batch, if it may begin. To be called after the commands of one read were
  // added.
  void start();

  // What is added from now on was not sent together with what came before. REQUIRES: it is empty.
  void begin_burst() { burst_ = {}; }
  void keep_client() { burst_.keep_client(); }
  // Nothing of the burst has happened, and nothing more begins. give_up() answers it with LOADING.
  bool turns_client_away() const { return running_ == 0 && burst_.refusal(); }
  // Answers all that has no answer yet with an error. No reply may be passed in afterwards.
  void give_up();
  // Whether a key of the current command has failed, so that its remaining keys need not be
  // requested.
  bool unfinished_command_failed() const { return ends_ == 0 && gather_.failed(); }

  // As in Session.
  void on_output_taken(bool is_sending);
  void on_output_freed(size_t held_bytes);
  void on_reply(node::RequestId id, node::Reply&& reply);
  // In place of on_reply(): the request has come to nothing, and its keys come again.
  void skip(node::RequestId id);
  void leave_to(Leftovers& leftovers);
  node::RequestId newest() const { return id_of(end() - 1); }
  // The sequence behind the last command whose answer is written whole.
  uint32_t written() const { return written_; }

  std::string& output() { return output_; }
  const std::string& output() const { return output_; }
  const MessageQueue& messages() const { return messages_; }
  std::string take_message_slice();
  bool empty() const { return count_ == 0; }
  // Gives back what an empty pipeline does not need.
  void trim();
  bool overflowed() const { return overflowed_; }
  // An answer has failed half-way. Nothing more is written, and the connection is to be closed.
  bool is_broken() const { return gather_.is_streaming() && gather_.failed(); }
  // Bytes of running requests, and of answers that are not in output() yet.
  size_t waiting_bytes() const { return request_bytes_ + waiting_bytes_ + gather_.bytes(); }
  // Bytes of answers that have not been taken.
  size_t answer_bytes() const { return output_.size() + waiting_bytes_ + gather_.bytes(); }
  // Memory of the entries, in use or not.
  size_t entry_bytes() const {
    return ring_.size() * sizeof(Entry) + batch_.capacity() * sizeof(uint32_t);
  }
  // Of its permits: those for answers that have come, and those for which others wait.
  size_t permitted_answer_bytes() const { return done_permit_bytes_ + output_permit_bytes_; }
  size_t contended_bytes() const;

 private:
  enum class State : uint8_t {
    kReady,  // it waits for start()
    kRunning,
    kDone,
  };

  // Which requests can be in one batch.
  enum class Sort : uint8_t { kRead, kWrite, kTransaction, kPublish, kAlone, kBlocking };

  // What a command is, and how far it has come.
  struct Progress {
    State state = State::kDone;
    Rendering rendering = Rendering::kText;
    Protocol protocol = Protocol::kResp2;
    CommandNumber command = 0;
    bool may_need_permit = false;
    bool only_reads = false;
    bool is_silent = false;
    Sort sort = Sort::kAlone;
    uint32_t arguments = 0;    // of its command
    uint32_t sharers = 0;      // so many entries behind it, that its request stands for
    size_t request_bytes = 0;  // counted in request_bytes_ until done
    Need need{};
  };
  struct Entry : Progress {
    // Nothing, or what may be submitted yet, or the answer (a Reply, or its text).
    std::variant<std::monostate, node::Request, node::Reply, std::string> content;
    node::Permit permit;  // for `need`
    node::Permit command_permit;
  };

  // So much of requests, or of answers, is enough for one connection.
  size_t pause_bytes() const;
  uint32_t end() const { return head_ + count_; }
  Entry& entry(uint32_t sequence) { return ring_[sequence & (ring_.size() - 1)]; }
  node::RequestId id_of(uint32_t sequence) const {
    return node::first_request_of(session_id_) | sequence;
  }
  Entry& push(Rendering rendering, Protocol protocol);
  void enqueue(Entry& added, node::Request&& request, size_t bytes);
  // Behind the last entry that could be in a batch with the first.
  uint32_t end_of_batch();
  bool may_start(uint32_t sequence);
  // False: it waits for that, or for earlier entries that may need one.
  bool has_permit(uint32_t sequence);
  // Lets it stand for those right behind it that are alike.
  void gather_sharers(uint32_t sequence, uint32_t until);
  void submit(uint32_t sequence, bool has_next);
  // It and its sharers wait for another batch.
  void put_back(uint32_t sequence);
  void go_on();
  void count_running(int requests);
  // Its value has so many bytes.
  void wait_for_permit(uint32_t sequence, size_t bytes);
  // A blocked command comes again: with a permit, or without the one that it has.
  void block_again(uint32_t sequence, node::Request&& request);
  // A read of a large value becomes a step: the Node has pages, and other threads.
  void leave_to_node(uint32_t sequence);
  void complete(uint32_t sequence, node::Reply&& reply);

  // Writes all answers that are next in order (pipeline_output.cc).
  void flush();
  void write(Entry& front);
  void write_part(const Entry& front, node::Reply& reply);
  void write_question(const Entry& front, node::Reply& reply);
  // Once for each command, in their order.
  void count(CommandNumber command, std::string_view answer);
  void count_key(CommandNumber command, const node::Reply& reply);
  void check_output();
  void overflow();

  const uint32_t session_id_;
  const SessionLimits limits_;
  SessionEnv& env_;
  Budget& budget_;
  CommandCounts* const counts_;
  CommandTimer& timer_;
  CommandNumber command_ = 0;
  bool is_silent_ = false;
  uint32_t arguments_ = 0;

  // Entries by sequence number, which is also the low half of their request's id; size a power of
  // two.
  std::vector<Entry> ring_;
  uint32_t head_ = 0;  // the sequence of the oldest entry
  uint32_t count_ = 0;
  uint32_t written_ = 0;
  uint32_t running_ = 0;         // counted in the budget
  bool is_blocked_ = false;      // but for a request that may wait for ever; it runs alone
  std::vector<uint32_t> batch_;  // the sequences of its requests
  // It shrinks when the Node returns requests, so that these are not sent back and forth for long.
  uint32_t batch_max_ = UINT16_MAX;
  uint32_t batch_done_ = 0;
  bool has_put_back_ = false;
  bool waits_for_client_ = false;  // the oldest entry begins when output has been taken

  // Of the entries with kTransaction, in order. Their texts count in waiting_bytes_.
  std::deque<std::vector<QueuedAnswer>> transactions_;
  std::list<ReadCall> calls_;  // likewise, of those with kCall
  MessageQueue messages_;      // they get no place while an array is being sent
  bool meets_pages_ = false;   // one of these has: further ones are steps, which spares a round
  bool has_barrier_ = false;   // the newest entry is one
  Burst burst_;                // no answer is written while it has a refusal
  Gather gather_;
  size_t part_bytes_ = 0;  // that the parts of the oldest command have written
  std::string output_;
  std::vector<node::Permit> output_permits_;  // of output_, behind those of what is being sent
  size_t sending_permits_ = 0;                // the latter
  size_t ends_ = 0;                           // ends of commands among the entries
  size_t request_bytes_ = 0;                  // of requests without a reply
  size_t waiting_bytes_ = 0;                  // answers that wait for their turn
  size_t running_permit_bytes_ = 0;
  size_t done_permit_bytes_ = 0;
  size_t output_permit_bytes_ = 0;
  bool overflowed_ = false;
};

}  // namespace torc::resp
