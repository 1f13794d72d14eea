// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import { node, podsOn, say } from '../invariant-of.ts';
import { NOW } from '../valid-input.ts';

const nodes = known([node('n1', null), node('n2', null)], NOW, 'test');

describe('NoSingleNode', () => {
  it('holds as soon as two nodes serve, whatever their zone', () => {
    const said = say({ noSingleNode: {} }, { pods: podsOn('n1', 'n2') }, { nodes });
    expect(said).toMatchObject({ verdict: 'True', values: '2 ready replicas in node n1, n2' });
  });

  it('does not hold while all serve from one', () => {
    const said = say({ noSingleNode: {} }, { pods: podsOn('n1', 'n1') }, { nodes });
    expect(said).toMatchObject({ verdict: 'False', values: '2 ready replicas in node n1' });
  });
});
