// SPDX-License-Identifier: Apache-2.0
/**
 * Mounted files that change while the process runs: certificates, tokens. They are read again at an
 * interval, because a watch on a mounted volume misses what a poll does not: Kubernetes replaces a
 * symbolic link of the folder, and some file systems tell nobody.
 */
import { createHash, type Hash } from 'node:crypto';
import { open } from 'node:fs/promises';
import type { FileReloads } from '../server/counters.ts';

/** Larger files are no certificates and no tokens. */
const MAX_FILE_BYTES = 2 ** 20;
const DEFAULT_INTERVAL_MS = 5_000;
/** Readings after which files that change all the time are taken as they are. */
const MAX_READINGS = 5;

/** Reads a file. @throws when it is not there, no file, or larger than 1 MiB */
export type ReadFile = (path: string) => Promise<Buffer>;

/** Something that whoever runs the operator should know. */
export interface Notice {
  readonly level: 'info' | 'error';
  readonly message: string;
}

/** How to keep a value in step with its files. */
export interface ReloadOptions<Value> {
  /** The files by name, for messages, for example `the certificate of the OTLP receiver`. */
  readonly what: string;
  /** Reads and checks the files. All that decides the value must come through `read`. */
  readonly load: (read: ReadFile) => Promise<Value>;
  /** Puts a new value in force. */
  readonly apply: (value: Value) => void;
  readonly counts: FileReloads;
  readonly onNotice: (notice: Notice) => void;
  /** Time between two looks in ms; 5 s unless said otherwise. */
  readonly intervalMs?: number | undefined;
}

interface Reading<Value> {
  readonly outcome: { readonly value: Value } | { readonly error: Error };
  readonly paths: readonly string[];
  readonly fingerprint: string;
}

const readBounded: ReadFile = async (path) => {
  const file = await open(path, 'r');
  try {
    const stat = await file.stat();
    if (!stat.isFile()) throw new Error(`${path} is not a file`);
    if (stat.size > MAX_FILE_BYTES)
      throw new Error(`${path} is larger than ${MAX_FILE_BYTES} bytes`);
    return await file.readFile();
  } finally {
    await file.close();
  }
};

const asError = (error: unknown): Error =>
  error instanceof Error ? error : new Error(String(error));

/** Adds what a file holds, or why it cannot be read, to a fingerprint. */
const readInto = async (digest: Hash, path: string): Promise<Buffer> => {
  try {
    const content = await readBounded(path);
    digest.update(`${path}\0${content.length}\0`).update(content);
    return content;
  } catch (error) {
    digest.update(`${path}\0${asError(error).message}\0`);
    throw error;
  }
};

/**
 * Keeps a value in step with the files it is made from. What is broken leaves the value as it is, is
 * told once and counted; it is looked at again when it has changed.
 */
export class ReloadedFiles<Value> {
  readonly #options: ReloadOptions<Value>;
  #paths: readonly string[] = [];
  #fingerprint = '';
  #timer: NodeJS.Timeout | undefined;
  #isLooking: boolean = false;

  constructor(options: ReloadOptions<Value>) {
    this.#options = options;
  }

  /** Loads for the first time. @throws what is wrong with the files */
  async start(): Promise<void> {
    const { outcome, paths, fingerprint } = await this.#readStable();
    if ('error' in outcome) {
      throw new Error(`${this.#options.what}: ${outcome.error.message}`, { cause: outcome.error });
    }
    this.#paths = paths;
    this.#fingerprint = fingerprint;
    this.#options.counts.loads += 1;
    this.#options.apply(outcome.value);
    this.#timer = setInterval(
      () => void this.look(),
      this.#options.intervalMs ?? DEFAULT_INTERVAL_MS,
    );
    this.#timer.unref();
  }

  /** Looks once whether the files have changed, and loads them if so. Never rejects. */
  async look(): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      if ((await fingerprintOf(this.#paths)) !== this.#fingerprint) await this.#reload();
    } finally {
      this.#isLooking = false;
    }
  }

  /** Looks no more. */
  stop(): void {
    clearInterval(this.#timer);
  }

  async #reload(): Promise<void> {
    const { counts, what, onNotice } = this.#options;
    const { outcome, paths, fingerprint } = await this.#readStable();
    const isNew = fingerprint !== this.#fingerprint;
    this.#paths = paths;
    this.#fingerprint = fingerprint;
    // It was caught in the middle of a change that has been taken back.
    if (!isNew) return;
    let problem: Error | null = 'error' in outcome ? outcome.error : null;
    if ('value' in outcome) {
      try {
        this.#options.apply(outcome.value);
      } catch (error) {
        problem = asError(error);
      }
    }
    if (problem === null) {
      counts.loads += 1;
      counts.isFailing = 0;
      onNotice({ level: 'info', message: `${what}: reloaded the changed files` });
    } else {
      counts.failures += 1;
      counts.isFailing = 1;
      onNotice({
        level: 'error',
        message: `${what}: cannot reload, keeping the previous configuration: ${problem.message}`,
      });
    }
  }

  /** Reads until two readings are the same, so that halves of two versions never meet. */
  async #readStable(): Promise<Reading<Value>> {
    let reading = await this.#readOnce();
    for (let count = 1; count < MAX_READINGS; count += 1) {
      const { fingerprint } = reading;
      reading = await this.#readOnce();
      if (reading.fingerprint === fingerprint) break;
    }
    return reading;
  }

  async #readOnce(): Promise<Reading<Value>> {
    const digest = createHash('sha256');
    const paths: string[] = [];
    const read: ReadFile = (path) => {
      paths.push(path);
      return readInto(digest, path);
    };
    let outcome: Reading<Value>['outcome'];
    try {
      outcome = { value: await this.#options.load(read) };
    } catch (error) {
      outcome = { error: asError(error) };
    }
    return { outcome, paths, fingerprint: digest.digest('base64') };
  }
}

const fingerprintOf = async (paths: readonly string[]): Promise<string> => {
  const digest = createHash('sha256');
  for (const path of paths) await readInto(digest, path).catch(() => undefined);
  return digest.digest('base64');
};
