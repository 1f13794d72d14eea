// SPDX-License-Identifier: Apache-2.0
// Installs three ordinary services with the stock auto-instrumentation of their language, once, into the cache.
import { join } from 'node:path';
import type { Program } from '../process-node/container-process.ts';
import { ensureDebianPackages } from '../toolchain/debian.ts';
import { COPY_JARS, type Command, installFolder } from '../toolchain/install-folder.ts';
import { runCommand } from '../toolchain/run-command.ts';

/** The languages, which are also the names of the images. */
export type Language = 'java' | 'python' | 'node';

/** Installs a Debian package unless the command works already. */
const need = async (name: string, [file, ...args]: Command): Promise<void> => {
  if ((await runCommand(file, args)).code !== 0) await ensureDebianPackages([name]);
};

const install = (language: Language, commands: readonly Command[]): Promise<string> =>
  installFolder(join(import.meta.dirname, language), commands);

const java = async (temporary: string): Promise<Program> => {
  await need('default-jdk-headless', ['javac', '-version']);
  await need('maven', ['mvn', '-version']);
  const folder = await install('java', [
    COPY_JARS,
    ['mv', 'lib/opentelemetry-javaagent.jar', '.'],
    ['javac', '-proc:none', '-cp', 'lib/*', 'Ledger.java'],
  ]);
  const frugal = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'];
  const agent = `-javaagent:${folder}/opentelemetry-javaagent.jar`;
  return {
    command: 'java',
    args: [
      ...frugal,
      agent,
      `-Djava.io.tmpdir=${temporary}`,
      '-cp',
      `${folder}:${folder}/lib/*`,
      'Ledger',
    ],
  };
};

/** @returns a folder whose `venv` has gunicorn, Flask and their instrumentation */
export const installPython = async (): Promise<string> => {
  await need('python3-venv', ['python3', '-c', 'import ensurepip']);
  return install('python', [
    ['python3', '-m', 'venv', 'venv'],
    ['venv/bin/pip', 'install', '-q', '-r', 'requirements.txt'],
  ]);
};

const python = async (temporary: string): Promise<Program> => {
  const folder = await installPython();
  const start = `HOME="$1" exec "$0/venv/bin/opentelemetry-instrument" "$0/venv/bin/gunicorn" --chdir "$0" --bind "$POD_IP:8080" --threads "$THREADS" orders:app`;
  return { command: '/bin/sh', args: ['-c', start, folder, temporary] };
};

const node = async (): Promise<Program> => {
  const folder = await install('node', [
    ['npm', 'install', '--no-audit', '--no-fund', '--ignore-scripts'],
  ]);
  const register = 'node_modules/@opentelemetry/auto-instrumentations-node/build/src/register.js';
  return {
    command: process.execPath,
    args: ['--require', join(folder, register), join(folder, 'stock.cjs')],
  };
};

/** Returns the programs for a process node. @param temporary a folder that is removed after the test */
export const ensurePrograms = async (temporary: string): Promise<Record<Language, Program>> => ({
  java: await java(temporary),
  python: await python(temporary),
  node: await node(),
});
