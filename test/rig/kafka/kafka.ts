// SPDX-License-Identifier: Apache-2.0
/** Apache Kafka in KRaft mode on loopback, with the consumer groups of Stories.java. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { DEADLINE } from '../../patience.ts';
import { freePort } from '../control-plane/ports.ts';
import { cacheFolder, shortHash } from '../toolchain/cache.ts';
import { ensureDebianPackages } from '../toolchain/debian.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { runCommand, runOrThrow } from '../toolchain/run-command.ts';

const FRUGAL = ['-Xmx512m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'];

/** Gets Kafka's jars once, and returns their class path. */
const ensureJars = async (): Promise<string> => {
  const pom = join(import.meta.dirname, 'pom.xml');
  const folder = join(cacheFolder(), 'kafka', shortHash([await readFile(pom, 'utf8')]));
  if (!existsSync(folder)) {
    if ((await runCommand('mvn', ['-version'])).code !== 0) await ensureDebianPackages(['maven']);
    const partial = `${folder}.${process.pid}`;
    const copy = ['dependency:copy-dependencies', `-DoutputDirectory=${partial}`];
    await runOrThrow('mvn', ['-q', '-B', '-f', pom, ...copy]);
    await rename(partial, folder);
  }
  return join(folder, '*');
};

const settingsOf = (broker: string, controller: string) => ({
  'process.roles': 'broker,controller',
  'node.id': 1,
  'controller.quorum.voters': `1@${controller}`,
  'controller.listener.names': 'CONTROLLER',
  listeners: `PLAINTEXT://${broker},CONTROLLER://${controller}`,
  'advertised.listeners': `PLAINTEXT://${broker}`,
  'log.dirs': 'data',
  'offsets.topic.replication.factor': 1,
  'offsets.topic.num.partitions': 1,
});

/** Runs both until the end of the test. Returns the address of the stories, once every partition is read. */
export const startKafka = async (): Promise<string> => {
  const { java } = await ensureBinaries(['java']);
  const options = [...FRUGAL, '-cp', await ensureJars()];
  const cwd = await mkdtemp(join(tmpdir(), 'kafka-'));
  onTestFinished(() => rm(cwd, { recursive: true }));
  const [broker, port] = [`127.0.0.1:${await freePort()}`, await freePort()];
  const settings = Object.entries(settingsOf(broker, `127.0.0.1:${await freePort()}`));
  await writeFile(
    join(cwd, 'server.properties'),
    settings.map((each) => each.join('=')).join('\n'),
  );
  const format = ['format', '--config', 'server.properties', '--cluster-id', 'homeostat'];
  await runOrThrow(java, [...options, 'kafka.tools.StorageTool', ...format], { cwd });
  let log = '';
  const start = (...args: readonly string[]) => {
    const child = spawn(java, [...options, ...args], { cwd, stdio: ['ignore', 'ignore', 'pipe'] });
    child.stderr.on('data', (chunk) => {
      log = (log + chunk).slice(0, 100_000);
    });
    const exited = once(child, 'exit');
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await exited;
    });
    return child;
  };
  const children = [
    start('kafka.Kafka', 'server.properties'),
    start(join(import.meta.dirname, 'Stories.java'), broker, `${port}`),
  ];
  const hasExited = () => children.some(({ exitCode }) => exitCode !== null);
  await vi.waitFor(async () => {
    if (!hasExited()) expect((await fetch(`http://127.0.0.1:${port}/metrics`)).status).toBe(200);
  }, DEADLINE);
  expect(hasExited(), log).toBe(false);
  return `127.0.0.1:${port}`;
};
