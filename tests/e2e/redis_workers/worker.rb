# A worker of redis_libraries.py.
require "redis"
require "rack/attack"

CENTURY = 99 * 365 * 86_400 # The windows start at multiples of their length, and none may start during the test.

Rack::Attack.cache.store = Redis.new(url: ARGV[1])
$stdout.sync = true
$stdin.each_line { |line| puts Array.new(line.to_i) { Rack::Attack.cache.count("user", CENTURY) }.join(" ") }
