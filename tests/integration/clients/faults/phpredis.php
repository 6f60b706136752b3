<?php
// phpredis counts: phpredis.php KEY. ../README.md describes the lines that it prints.
require 'manual_phpredis.php';

function now(): int {
    return (int) (microtime(true) * 1000);
}

for ($client = null; ; usleep(200_000)) {
    $began = now();
    try {
        $client ??= connect(getenv('TORC_PASSWORD'));
        $count = $client->incr($argv[1]) ?: throw new RedisException((string) $client->getLastError());
        echo '@ done ', now(), " $began $count\n";
    } catch (RedisException $error) {
        $client = null;
        echo '@ error ', now(), " {$error->getMessage()}\n";
    }
}
