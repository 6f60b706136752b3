# Sidekiq on full disks. `fill` adds jobs until one is refused, and prints how many were not; `work COUNT` runs them.
# This file is both the producer and what its worker loads.
require "securerandom"
require "sidekiq"
require "sidekiq/api"

def url(daemon) = "redis://127.0.0.1:#{Integer(ENV.fetch("BASE_PORT")) + daemon}"

Sidekiq.configure_client { |config| config.redis = { url: url(0) } }
Sidekiq.configure_server { |config| config.redis = { url: url(1) } }

class Heavy
  include Sidekiq::Worker
  def perform(number, _load) = File.write("sidekiq-done", "#{number}\n", mode: "a")
end

def fill
  (0..).each do |number|
    Heavy.perform_async(number, SecureRandom.base64(75_000))
  rescue Redis::CommandError => e
    raise unless e.message.include?("DISKFULL")
    return number
  end
end

def done = File.readlines("sidekiq-done").map(&:to_i).sort

def work(accepted)
  File.write("sidekiq-done", "")
  worker = spawn("sidekiq", "-r", File.expand_path(__FILE__), %i[out err] => "sidekiq.log")
  at_exit { Process.kill("KILL", worker) }
  began = Time.now
  sleep(0.2) until done.size >= accepted || Time.now - began > 180
  abort "of #{accepted} jobs, #{done.size} have run" unless done == [*0...accepted]
  abort "jobs are left" unless Sidekiq::Queue.new.size.zero?
end

unless Sidekiq.server?
  Redis.silence_deprecations = true
  ARGV[0] == "fill" ? puts(fill) : work(Integer(ARGV[1]))
end
