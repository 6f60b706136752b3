# The row of scripts/bench-queues for Sidekiq: sidekiq_load.rb JOBS, with PORTS in the environment. Its workers load it too.
require "sidekiq"
require "sidekiq/api"

PORTS = ENV.fetch("PORTS").split(",")
Sidekiq.redis = { url: "redis://127.0.0.1:#{ENV.fetch("PORT", PORTS.first)}" }
Sidekiq.logger.level = Logger::WARN

class Empty
  include Sidekiq::Worker
  def perform; end
end

unless Sidekiq.server?
  jobs = Integer(ARGV.first)
  PORTS.each do |port|
    worker = spawn({ "PORT" => port }, "sidekiq", "-r", File.expand_path(__FILE__), "-c", "20")
    at_exit { Process.kill("KILL", worker) }
  end
  sleep 0.1 until Sidekiq::ProcessSet.new.size == PORTS.size
  began = Time.now
  Array.new(jobs) { [] }.each_slice(100) { |args| Sidekiq::Client.push_bulk("class" => Empty, "args" => args) }
  sleep 0.01 until Sidekiq::Queue.new.size.zero?
  puts "sidekiq: #{(jobs / (Time.now - began)).round} jobs a second"
end
