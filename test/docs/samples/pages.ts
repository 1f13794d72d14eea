// SPDX-License-Identifier: Apache-2.0
/** What produces the blocks of output of each page, in their order. The commands and the policies are read from the page. */
import { episodeNamed } from '../../golden/healing-cases.ts';
import { QUIET_S } from '../../soak/draw.ts';
import type { Episode, Event, Service } from '../../soak/episode.ts';
import type { Sample } from './blocks.ts';
import { actionSucceeded, afterSeconds, incidentIs, onFiles, playUntil } from './runs.ts';

const WEB: Service = {
  name: 'web',
  replicas: 2,
  rps: 1,
  calls: [],
  backend: 'postgres',
  protocol: 'http',
  routes: 1,
  workMs: 20,
  usualErrors: 0,
  timeoutMs: 2_000,
  retries: 0,
  startS: 4,
  probes: 'readiness',
  strategy: 'default',
  hasBudget: false,
  limitMiB: 256,
  limitMillicores: 500,
  usualMemory: 0.25,
  ceiling: null,
  telemetry: 'traces',
  flags: 'unreported',
};

/** One fault of `web`, which lasts unless it is healed. */
const faultOf = (
  fault: Pick<Event, 'kind' | 'variant' | 'size'> & Partial<Event>,
  seconds: number,
  web: Partial<Service> = {},
): Episode => ({
  seed: 1,
  seconds,
  mode: 'Approve',
  approverS: 20,
  nodes: 3,
  provisionS: 120,
  sampled: 1,
  intervals: { scrapeS: 30, sdkS: 30, kubeletS: 20, metricsServerS: 15 },
  services: [{ ...WEB, ...web }],
  events: [{ service: 'web', atS: 330, forS: seconds, ...fault }],
});

const asWeb = ({ services, events, ...episode }: Episode): Episode => ({
  ...episode,
  services: [{ ...services[0]!, name: 'web' }],
  events: events.map((event) => ({ ...event, service: 'web' })),
});

const RISKS = /^Before you approve/;
const OPEN_INCIDENT = [/^Open incidents/, /\(incident\//];
const HEALED = /Healed by Homeostat/;

const asked = incidentIs('AwaitingApproval');
const resolved = incidentIs('Resolved');

export const SAMPLES: Readonly<Record<string, (page: string) => Promise<readonly Sample[]>>> = {
  'docs/howto/replace-a-pod.md': async (page) => {
    const leak = { kind: 'leak-in-all-pods', variant: 'linear', atS: 0, size: 18 * 60 };
    // A shorter episode would end while the restart is verified.
    const episode = faultOf(leak, QUIET_S, { replicas: 1, rps: 0, telemetry: 'none' });
    const at = await playUntil(episode, { start: afterSeconds(30), asked, actionSucceeded }, page);
    return [
      { run: at.start, keep: [/^Policies/, /^NAMESPACE +NAME /, /^shop +leaks /] },
      { run: at.asked, keep: OPEN_INCIDENT },
      { run: at.actionSucceeded, keep: [/^Today/, /homeostat +restart of/] },
    ];
  },

  'docs/howto/undo-a-deploy.md': async (page) => {
    const upgrade = { kind: 'bad-deploy', variant: 'failing-setting', size: 0.6 };
    const episode = { ...faultOf(upgrade, 1_200), reverts: true };
    const at = await playUntil(episode, { asked, actionSucceeded }, page);
    return [
      { run: at.asked, keep: [RISKS, ...OPEN_INCIDENT] },
      { run: at.actionSucceeded, keep: [/homeostat +revert of/] },
    ];
  },

  'docs/howto/heal-the-cause.md': async () => {
    const episode = episodeNamed('full-volume') as Episode;
    const at = await playUntil(episode, { escalated: incidentIs('Escalated') });
    return [
      { run: onFiles, keep: [/would have acted/, /^ +[\d:]+ +rollback/] },
      { run: at.escalated, keep: [/^Checked for/] },
    ];
  },

  'docs/howto/try-a-restart.md': async (page) => {
    const login = faultOf({ kind: 'stale-state', variant: 'login', size: 1 }, 1_300);
    const at = await playUntil(login, { asked, resolved }, page);
    const unexplained = asWeb(episodeNamed('errors-without-a-lead') as Episode);
    const { unsure } = await playUntil(unexplained, { unsure: incidentIs('NotConfident') }, page);
    return [
      { run: at.asked, keep: [RISKS, /^ +To do/] },
      { run: at.resolved, keep: [HEALED, /^Impact/, /^Cause/, /^Done/, /^To do/] },
      { run: unsure, keep: [/is not tried yet/] },
    ];
  },

  'docs/howto/raise-a-limit.md': async (page) => {
    const shortage = { kind: 'shortage', variant: 'memory', atS: 180, size: 1.5 };
    const episode = faultOf(shortage, 1_300, { rps: 0, telemetry: 'none' });
    const at = await playUntil(episode, { asked, resolved }, page);
    return [
      { run: at.asked, keep: [RISKS, /^ +To do/] },
      { run: at.resolved, keep: [HEALED, /^Done/, /^To do/] },
    ];
  },

  'docs/howto/autoscale.md': async () => [{ run: onFiles }],

  'docs/howto/scan.md': async () => [
    {
      run: onFiles,
      keep: [
        /^Scanned/,
        /^OUTAGE/,
        /more, which/,
        /Cordoned/,
        /quota/,
        /^Not seen/,
        /problems found/,
      ],
    },
  ],
};
