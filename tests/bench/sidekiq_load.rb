# sidekiq_load.rb PORTS QUEUE JOBS SECONDS: a producer and a worker of Sidekiq at each port run empty jobs. Prints how many the
# workers have taken, and in how many seconds. It gives up after SECONDS. The workers load this file too.
require "sidekiq"
require "sidekiq/api"
require "timeout"

def url_of(port) = "redis://127.0.0.1:#{port}"
def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

Redis.silence_deprecations = true
Sidekiq.logger.level = Logger::WARN

class Empty
  include Sidekiq::Worker
  def perform; end
end

unless Sidekiq.server?
  ports, name, jobs, seconds_max = ARGV[0].split(","), ARGV[1], Integer(ARGV[2]), Integer(ARGV[3])
  Sidekiq.redis = { url: url_of(ports.first) }
  ports.each do |port|
    worker = spawn({ "REDIS_URL" => url_of(port) }, "sidekiq", "-r", File.expand_path(__FILE__), "-c", "20", "-q", name, out: File::NULL)
    at_exit { Process.kill("KILL", worker) }
  end
  # The workers of earlier runs are still listed.
  Timeout.timeout(60) { sleep 0.1 until Sidekiq::ProcessSet.new.count { |each| each["queues"] == [name] } == ports.size }

  batches = Queue.new((1..jobs).each_slice(100).map { |slice| slice.map { [] } }).close
  added = Array.new(ports.size, 0)
  Thread.abort_on_exception = true
  began = now
  producers = ports.each_with_index.map do |port, index|
    client = Sidekiq::Client.new(ConnectionPool.new { Redis.new(url: url_of(port)) })
    Thread.new do
      while (args = batches.pop)
        added[index] += client.push_bulk("class" => Empty, "queue" => name, "args" => args).size
      end
    end
  end
  queue = Sidekiq::Queue.new(name)
  sleep 0.01 until (producers.none?(&:alive?) && queue.size.zero?) || now - began > seconds_max
  puts "#{added.sum - queue.size} #{now - began}"
end
