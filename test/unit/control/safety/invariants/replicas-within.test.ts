// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { say } from '../invariant-of.ts';

const within = (bounds: object, desiredReplicas: number) =>
  say({ replicasWithin: bounds }, { desiredReplicas });

describe('ReplicasWithin', () => {
  it.each([
    [{ min: 2, max: 4 }, 1, 'False', '`spec.replicas` is 1, 2 to 4 required'],
    [{ min: 2, max: 4 }, 2, 'True', '`spec.replicas` is 2, 2 to 4 required'],
    [{ min: 2, max: 4 }, 4, 'True', '`spec.replicas` is 4, 2 to 4 required'],
    [{ min: 2, max: 4 }, 5, 'False', '`spec.replicas` is 5, 2 to 4 required'],
    [{ min: 2 }, 1, 'False', '`spec.replicas` is 1, at least 2 required'],
    [{ max: 4 }, 9, 'False', '`spec.replicas` is 9, 0 to 4 required'],
  ] as const)('%j with %i replicas is %s', (bounds, replicas, verdict, values) => {
    expect(within(bounds, replicas)).toMatchObject({ verdict, values });
  });

  it('finds nearer to the bounds better', () => {
    const margins = [7, 6, 5, 0, 1].map((replicas) => {
      const said = within({ min: 2, max: 4 }, replicas);
      return said.verdict === 'Unknown' ? Number.NaN : said.margin;
    });
    expect(margins).toEqual([-3, -2, -1, -2, -1]);
  });
});
