// SPDX-License-Identifier: Apache-2.0
/** Node.js aborts when its heap is full, and sizes that by the machine's memory. These checks refuse the input first. */
import { getHeapStatistics } from 'node:v8';

/** Its message is a clause about a file. */
export class TooLarge extends Error {}

const MIB = 2 ** 20;
/** The part of the heap that only new objects can use: three semi-spaces, of at most 32 MiB in Node 26. */
const YOUNG_BYTES = 96 * MIB;
/** Measured on pods, while a whole document is parsed. */
const BYTES_PER_YAML_VALUE = 450;
/** The evaluation needs the rest. */
const MAX_USED = 0.85;

const heapBytes = (): number => {
  const limit = getHeapStatistics().heap_size_limit;
  return Math.max(limit / 2, limit - YOUNG_BYTES);
};

export const maxYamlValues = (): number =>
  Number((heapBytes() / BYTES_PER_YAML_VALUE).toPrecision(2));

/** @param bytes what is about to be allocated @throws TooLarge */
export const expectFreeMemory = (bytes = 0): void => {
  if (getHeapStatistics().used_heap_size + bytes > MAX_USED * heapBytes())
    throw new TooLarge(
      `the input does not fit into the ${Math.round(heapBytes() / MIB)} MiB of memory that Node.js allows here; scan one namespace at a time, or raise --max-old-space-size in NODE_OPTIONS`,
    );
};
