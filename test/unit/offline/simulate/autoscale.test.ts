// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { type SimulateOptions, simulate } from '../../../../src/offline/simulate/autoscale.ts';

/** Four hours, each with a calm half and one with three times the requests. */
const rates = Array.from({ length: 48 }, (_, i) => (i % 12 < 6 ? 300 : 900));
const options: SimulateOptions = {
  file: Buffer.from(
    `time,<checkout> & "co"\n${rates.map((rate, i) => `${300 * i},${rate}`).join('\n')}`,
  ),
  podRate: 50,
  serviceSeconds: 0.08,
  startSeconds: 60,
  goal: { seconds: 0.5, percentile: 0.95 },
  replicas: { min: 2, max: 40 },
  utilization: 70,
  onHpa: true,
};

describe('simulate', () => {
  it('plays one demand against three autoscalers, the same each time', () => {
    const { contestants, svg } = simulate(options);
    expect(contestants.map(({ name }) => name)).toEqual([
      'Homeostat on the HPA',
      'HPA at 70 % CPU',
      'Knative',
    ]);
    const [own, hpa] = contestants.map(({ score }) => score);
    expect(own?.violatedSeconds).toBeLessThan((hpa?.violatedSeconds ?? 0) / 2);
    expect(simulate(options).svg).toBe(svg);
  });

  it('draws demand, replicas and latency, with names as they are written', () => {
    const { svg } = simulate({ ...options, onHpa: false });
    for (const title of ['Demand', 'Replicas', 'Latency with Homeostat', 'Latency with Knative']) {
      expect(svg).toContain(`>${title}</text>`);
    }
    expect(svg).toContain('&#60;checkout&#62; &#38; &#34;co&#34;');
    expect(svg).not.toMatch(/NaN|Infinity|undefined/);
  });

  it('keeps to the bounds of the replicas', () => {
    const { contestants } = simulate({ ...options, replicas: { min: 3, max: 3 } });
    expect(contestants.map(({ score }) => score.changes)).toEqual([0, 0, 0]);
  });
});
