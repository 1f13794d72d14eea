// SPDX-License-Identifier: Apache-2.0
/** What Linux counts about a process: the measure of this bench, since wall clocks measure neighbours too. */
import { readdirSync, readFileSync } from 'node:fs';

/** Ticks per second of the times in /proc, on every architecture that Node runs on. */
const TICKS_PER_SECOND = 100;

/** CPU time as a stat file of /proc says it, in ms; one tick is 10 ms. */
export interface CpuTime {
  /** Name of the process or thread, cut to 15 characters by the kernel. */
  readonly name: string;
  readonly userMs: number;
  readonly systemMs: number;
}

/**
 * Reads `/proc/PID/stat` or `/proc/PID/task/TID/stat` (proc(5)): fields 14 and 15. The name may hold
 * blanks and brackets, so fields are counted from the last closing bracket.
 * @throws when the text is no stat line
 */
export const parseStat = (text: string): CpuTime => {
  const open = text.indexOf('(');
  const close = text.lastIndexOf(')');
  const fields = text.slice(close + 2).split(' ');
  const [user, system] = [Number(fields[11]), Number(fields[12])];
  if (open < 0 || close < open || !Number.isFinite(user) || !Number.isFinite(system)) {
    throw new Error(`not a stat line: ${text.slice(0, 80)}`);
  }
  const toMs = 1_000 / TICKS_PER_SECOND;
  return { name: text.slice(open + 1, close), userMs: user * toMs, systemMs: system * toMs };
};

/** Memory as `/proc/PID/status` says it, in bytes. */
export interface ResidentMemory {
  readonly nowBytes: number;
  /** The most since the process began. */
  readonly peakBytes: number;
}

/** Reads `VmRSS` and `VmHWM`, which are in kB. @throws when one is missing */
export const parseStatus = (text: string): ResidentMemory => {
  const kilobytes = (field: string): number => {
    const match = new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm').exec(text);
    if (match === null) throw new Error(`no ${field} in the status`);
    return Number(match[1]) * 1_024;
  };
  return { nowBytes: kilobytes('VmRSS'), peakBytes: kilobytes('VmHWM') };
};

/** CPU time of a process so far, all threads together, in ms. */
export const cpuMs = (pid: number): number => {
  const { userMs, systemMs } = parseStat(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  return userMs + systemMs;
};

/** CPU time so far by name of thread, in ms; threads of one name are added up. */
export const threadCpuMs = (pid: number): ReadonlyMap<string, number> => {
  const sums = new Map<string, number>();
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    let text: string;
    try {
      text = readFileSync(`/proc/${pid}/task/${id}/stat`, 'utf8');
    } catch {
      // A thread that has just ended.
      continue;
    }
    const { name, userMs, systemMs } = parseStat(text);
    sums.set(name, (sums.get(name) ?? 0) + userMs + systemMs);
  }
  return sums;
};

/** Memory of a process. */
export const residentMemory = (pid: number): ResidentMemory =>
  parseStatus(readFileSync(`/proc/${pid}/status`, 'utf8'));

/** Bytes that a process has read so far, from sockets too. */
export const bytesRead = (pid: number): number =>
  Number(/^rchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
