// SPDX-License-Identifier: Apache-2.0

import { drawBackends } from './backends/draw.ts';
import { drawChanges, drawEpisode } from './draw.ts';
import { withPulls } from './draw-additions.ts';
import { drawDay } from './draw-day.ts';
import { drawCharts, drawDeploys } from './draw-deploys.ts';
import { drawGitOps } from './draw-gitops.ts';
import { drawKinds } from './draw-kinds.ts';
import { drawCache, drawLeak } from './draw-memory.ts';
import { withFiniteNodes } from './draw-nodes.ts';
import { drawPlatform } from './draw-platform.ts';
import { drawSecondFault } from './draw-second-fault.ts';
import { drawSlowLeak } from './draw-slow-leak.ts';
import { drawTrial } from './draw-trial.ts';
import { varyCache, varyLeak } from './draw-variations.ts';
import { drawEdge } from './edge/draw.ts';
import { drawForged } from './forged/draw.ts';
import { drawClientText } from './shifts/client-text.ts';
import { drawShifts } from './shifts/draw.ts';
import { drawWaivers } from './waivers/draw.ts';
import { drawWorkers } from './workers/draw.ts';

const pulling = (draw: typeof drawEpisode) => (seed: number) => withPulls(draw(seed));

/** How each suite turns a seed into an episode. All but the first have a flag of their name. */
export const SUITES = {
  'half-hours': pulling(drawEpisode),
  gitops: drawGitOps,
  days: drawDay,
  'slow-leaks': (seed: number) =>
    seed % 2 === 0 ? withFiniteNodes(drawSlowLeak(seed)) : drawSlowLeak(seed),
  leaks: (seed: number) => withFiniteNodes(varyLeak(drawLeak(seed))),
  caches: (seed: number) => withFiniteNodes(varyCache(drawCache(seed))),
  changes: pulling(drawChanges),
  deploys: pulling(drawDeploys),
  charts: drawCharts,
  kinds: drawKinds,
  platform: drawPlatform,
  'second-faults': drawSecondFault,
  trials: pulling(drawTrial),
  edge: pulling(drawEdge),
  backends: drawBackends,
  waivers: drawWaivers,
  shifts: (seed: number) => drawShifts(seed),
  'client-text': drawClientText,
  workers: (seed: number) => drawWorkers(seed),
  forged: drawForged,
};

/** Rules have episodes of another shape. */
export type Suite = keyof typeof SUITES | 'rules';
