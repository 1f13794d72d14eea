// SPDX-License-Identifier: Apache-2.0
import { LRUCache } from 'lru-cache';
import type { MaintenanceWindow } from '../../api/maintenance-window.ts';
import { cronNear } from '../../api/schedule.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';

/** Why an action is blocked now: a window denies it, or no window allows it. */
export interface WindowBlock {
  /** The window that denies; `null`: none that allows is open. */
  readonly deniedBy: string | null;
  /** When the action is permitted again; `null`: no such moment was found. */
  readonly opensAtMs: UnixMs | null;
}

/** Changes that are looked at for the next opening: windows that leave no gap would go on for ever. */
const MAX_CHANGES = 100;

const MINUTE_MS = 60_000;

/** Every action of a policy asks for the same moments, and a search takes about 0.2 ms. */
const starts = new LRUCache<string, { readonly lastMs: UnixMs; readonly nextMs: UnixMs }>({
  max: 16_384,
});

/**
 * Finds the last start up to and including a moment, and the first one after it; an infinity where there is none. A
 * fixed time of day that the change to summer time skips counts at the first moment after the gap, and one that comes
 * twice counts once.
 */
const startsAround = ({ schedule, timeZone }: MaintenanceWindow, atMs: UnixMs) => {
  const minuteMs = atMs - (atMs % MINUTE_MS);
  const key = `${minuteMs} ${timeZone} ${schedule}`;
  const known = starts.get(key);
  if (known !== undefined) return known;
  const cron = cronNear(schedule, minuteMs, { timezone: timeZone });
  const found = {
    lastMs: cron.previousRuns(1, new Date(minuteMs + 1_000))[0]?.getTime() ?? -Infinity,
    nextMs: cron.nextRun(new Date(minuteMs))?.getTime() ?? Infinity,
  };
  starts.set(key, found);
  return found;
};

/** One window on the way through time. It is searched again only when it has started again, so a rare one only once. */
class Cursor {
  readonly window: MaintenanceWindow;
  readonly #durationMs: number;
  /** When the newest start ends, or has ended. */
  endMs: UnixMs = Number.NEGATIVE_INFINITY;
  nextStartMs: UnixMs = Number.NEGATIVE_INFINITY;

  constructor(window: MaintenanceWindow) {
    this.window = window;
    this.#durationMs = durationMs(window.duration);
  }

  /** Moves forward to a moment, and returns whether the window is open then. */
  isOpenAt(atMs: UnixMs): boolean {
    if (atMs >= this.nextStartMs) {
      const { lastMs, nextMs } = startsAround(this.window, atMs);
      this.endMs = lastMs + this.#durationMs;
      this.nextStartMs = nextMs;
    }
    return this.endMs > atMs;
  }
}

/** What blocks an action at a moment, and until when at least; `null`: nothing. */
const blockerAt = (cursors: readonly Cursor[], atMs: UnixMs) => {
  const open = cursors.filter((each) => each.isOpenAt(atMs));
  const denying = open
    .filter(({ window }) => window.kind === 'deny')
    .toSorted((a, b) => a.endMs - b.endMs)
    .at(-1);
  if (denying !== undefined) return { deniedBy: denying.window.name, untilMs: denying.endMs };
  const allowing = cursors.filter(({ window }) => window.kind === 'allow');
  if (allowing.length === 0 || open.length > 0) return null;
  return { deniedBy: null, untilMs: Math.min(...allowing.map(({ nextStartMs }) => nextStartMs)) };
};

/** Evaluates the windows of a policy for one of its actions; `null`: it is permitted now. */
export const windowBlockOf = (
  windows: readonly MaintenanceWindow[],
  action: string,
  nowMs: UnixMs,
): WindowBlock | null => {
  const about = windows
    .filter(({ actions }) => actions?.includes(action) ?? true)
    .map((window) => new Cursor(window));
  const now = blockerAt(about, nowMs);
  if (now === null) return null;
  let blocker: typeof now | null = now;
  let atMs = nowMs;
  for (let change = 0; blocker !== null; change += 1) {
    if (change === MAX_CHANGES || !Number.isFinite(blocker.untilMs)) {
      return { deniedBy: now.deniedBy, opensAtMs: null };
    }
    atMs = blocker.untilMs;
    blocker = blockerAt(about, atMs);
  }
  return { deniedBy: now.deniedBy, opensAtMs: atMs };
};
