# Sidekiq. This file is both the producer and what its workers load.
require "sidekiq"
require "sidekiq/api"

def url(daemon) = "redis://127.0.0.1:#{Integer(ENV.fetch("BASE_PORT")) + daemon}"

Sidekiq.configure_client { |config| config.redis = { url: url(0) } }
Sidekiq.configure_server do |config|
  config.redis = { url: url(Integer(ENV.fetch("DAEMON"))) }
  config.options[:poll_interval_average] = 0.5
end

class Note
  include Sidekiq::Worker
  def perform(name) = Sidekiq.redis { |redis| redis.rpush("sidekiq-done", name) }
end

class Flaky
  include Sidekiq::Worker
  sidekiq_options retry: 1
  def perform
    raise "the first try fails" if Sidekiq.redis { |redis| redis.incr("sidekiq-tries") } == 1
    Note.new.perform("retried")
  end
end

def done = Sidekiq.redis { |redis| redis.lrange("sidekiq-done", 0, -1) }

def expect(what, got, wanted)
  abort "#{what}: wanted #{wanted.inspect}, got #{got.inspect}" unless got == wanted
end

def wait_until(what)
  600.times { yield ? return : sleep(0.1) }
  abort "never: #{what}"
end

def start_worker(daemon, threads)
  worker = spawn({ "DAEMON" => daemon.to_s }, "sidekiq", "-r", File.expand_path(__FILE__), "-c", threads.to_s, "-q", "urgent", "-q", "default")
  at_exit { Process.kill("KILL", worker) }
end

unless Sidekiq.server?
  Note.perform_async("plain")
  Note.set(queue: "urgent").perform_async("urgent")
  Note.perform_in(3, "delayed")
  expect("waiting", [Sidekiq::Stats.new.enqueued, Sidekiq::ScheduledSet.new.size], [2, 1])
  start_worker(1, 1)
  wait_until("the first jobs") { done.size >= 2 }
  expect("priorities", done.first(2), %w[urgent plain])

  start_worker(2, 5)
  wait_until("two workers") { Sidekiq::ProcessSet.new.size == 2 }
  Flaky.perform_async
  Sidekiq::Client.push_bulk("class" => Note, "args" => (1..100).map { |i| [i] })
  wait_until("a job waits for its retry") { Sidekiq::RetrySet.new.size == 1 }
  Sidekiq::RetrySet.new.retry_all # its own delay is up to 10 s
  wait_until("all jobs") { done.size >= 104 }
  expect("each once", done.sort, [*("1".."100"), "plain", "urgent", "delayed", "retried"].sort)
  wait_until("statistics") { Sidekiq::Stats.new.then { |stats| [stats.processed, stats.failed, stats.enqueued] } == [105, 1, 0] }
  expect("latency", Sidekiq::Queue.new.latency, 0)
end
