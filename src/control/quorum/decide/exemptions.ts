// SPDX-License-Identifier: Apache-2.0
/** Exemptions that hold for every action on a group, for the same reason. */
export const GROUP_EXEMPTIONS = {
  notRejected: {
    exempt:
      'because a rejection is enforced by the approval step, for as long as the same change is proposed and needs approval',
  },
  sameTarget: {
    exempt:
      'because it is proposed again from each probe of the group, and sent only while that probe is recent',
  },
  fresh: {
    exempt:
      'because it acts on probes of its own, and sends nothing on one that is older than a few seconds',
  },
  warmedUp: { exempt: 'because it does not act on latency' },
  notInhibited: { exempt: 'because it acts on the state of the group, not on a diagnosis' },
  confident: { exempt: 'because it acts on the state of the group, not on a diagnosis' },
} as const;
