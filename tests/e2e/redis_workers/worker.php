<?php
// A worker of redis_libraries.py.
require 'Illuminate/Cache/autoload.php';
require 'Illuminate/Redis/autoload.php';
require 'Malkusch/Lock/autoload.php';

use Illuminate\Cache\{RateLimiter, RedisStore, Repository};
use Illuminate\Redis\RedisManager;
use malkusch\lock\mutex\PHPRedisMutex;

[, $library, $url, $path] = $argv;
$parts = parse_url($url);
$server = ['host' => $parts['host'], 'port' => $parts['port'], 'password' => [$parts['user'], $parts['pass']]];
$redis = new RedisManager(null, 'phpredis', ['default' => $server]);
$store = new RedisStore($redis);

$incrementFile = function () use ($path) {
    $number = (int) file_get_contents($path) + 1;
    usleep(2000);
    file_put_contents($path, $number);
    return $number;
};

$takeNumber = match ($library) {
    'laravel-limiter' => fn () => (new RateLimiter(new Repository($store)))->hit('user', 3600),
    'laravel-lock' => fn () => $store->lock('job', 60)->block(60, $incrementFile),
    'laravel-funnel' => fn () => $redis->connection()->funnel('funnel')->limit(1)->block(60)->then($incrementFile),
    'malkusch' => fn () => (new PHPRedisMutex([$redis->connection()->client()], 'job', 60))->synchronized($incrementFile),
};
while ($line = fgets(STDIN)) {
    echo implode(' ', array_map(fn () => $takeNumber(), range(1, (int) $line))), "\n";
}
