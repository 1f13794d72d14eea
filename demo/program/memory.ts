// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';

/** Blocks of memory that are really touched, so that they count in RSS and the working set. */
export class Blocks {
  readonly #blocks: ArrayBuffer[] = [];
  #bytes = 0;

  /** Bytes held now. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Allocates and touches `bytes` of anonymous memory. */
  grow(bytes: number): void {
    if (bytes <= 0) return;
    const block = new ArrayBuffer(bytes);
    new Uint8Array(block).fill(0xa5);
    this.#blocks.push(block);
    this.#bytes += bytes;
  }

  /** Gives the oldest blocks back to the system at once, without waiting for a collection. */
  shrink(bytes: number): void {
    let left = bytes;
    while (left > 0) {
      const block = this.#blocks.shift();
      if (block === undefined) return;
      left -= block.byteLength;
      this.#bytes -= block.byteLength;
      block.transfer(0);
    }
  }

  /** Grows or shrinks towards `target` bytes in blocks of 256 KiB. */
  approach(target: number): void {
    const BLOCK = 256 * 1024;
    while (this.#bytes + BLOCK <= target) this.grow(BLOCK);
    if (this.#bytes > target) this.shrink(this.#bytes - target);
  }
}

const readNumber = (path: string): number | null => {
  try {
    const value = Number(readFileSync(path, 'utf8'));
    return Number.isFinite(value) ? value : null;
  } catch {
    return null;
  }
};

const readStat = (path: string, key: string): number => {
  const line = readFileSync(path, 'utf8')
    .split('\n')
    .find((each) => each.startsWith(`${key} `));
  return Number(line?.split(' ')[1] ?? 0);
};

/** Where cgroup v2 and v1 have the usage, the inactive file pages and the anonymous memory. */
const CGROUPS = [
  ['/sys/fs/cgroup', 'memory.current', 'inactive_file', 'anon'],
  ['/sys/fs/cgroup/memory', 'memory.usage_in_bytes', 'total_inactive_file', 'total_rss'],
] as const;

/**
 * Reads the memory of the own container as the kubelet computes it. The working set is the usage less inactive file pages.
 * @returns `null` outside a container of its own: there the figures are the whole machine's
 */
export const containerMemory = (): { workingSetBytes: number; rssBytes: number } | null => {
  // The program of a container is the first process of its pid namespace.
  if (process.pid !== 1) return null;
  for (const [folder, usage, inactive, anonymous] of CGROUPS) {
    const used = readNumber(`${folder}/${usage}`);
    if (used === null) continue;
    const stat = (key: string): number => readStat(`${folder}/memory.stat`, key);
    return { workingSetBytes: Math.max(0, used - stat(inactive)), rssBytes: stat(anonymous) };
  }
  return null;
};
