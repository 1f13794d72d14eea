// SPDX-License-Identifier: Apache-2.0
/** Before an action replaces pods: which images are known to work, and what earlier actions found under their tags. Pure. */
import { MAX_IMAGES, type RecordedImages } from '../../../../api/new-image.ts';
import {
  type ActionSummary,
  type PodFacts,
  serves,
} from '../../../../base/domain/actions/healing.ts';
import { runningImages } from '../../../../kubernetes/objects/pod-images.ts';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Action, ActionFacts, Precondition } from '../action.ts';
import { isServer } from '../shared/busy-worker.ts';

/** Pods that started this soon after another belong to the same rollout. */
const SAME_ROLLOUT_MS = 120_000;
/** After this time the tag may have been corrected, which only a new pod can show. */
const RETRY_MS = 15 * 60_000;

const runsAny = (pod: PodFacts, digests: readonly string[]): boolean =>
  runningImages(pod).some(({ digest }) => digests.includes(digest));

/** The ended or verifying actions whose new pods were made from the target's template, oldest first. */
const findings = ({ history, target, record }: ActionFacts) =>
  history
    .filter(
      ({ name, phase }) => name !== record.name && phase !== 'Settling' && phase !== 'Executing',
    )
    .flatMap(({ newImage, ...action }) =>
      newImage?.revision === target.templateHash ? { ...newImage, action } : [],
    )
    .sort((a, b) => (a.action.actedAtMs ?? 0) - (b.action.actedAtMs ?? 0));

/** A pod that is not Ready, or has that image already, has nothing to lose. */
const openFinding = (facts: ActionFacts) => {
  const [last, { target }] = [findings(facts).at(-1), facts];
  if (last === undefined || last.verdict === 'Passed' || !target.ready) return undefined;
  // A pod that was created later shows that the tag has moved again.
  const isOutdated = (pod: PodFacts): boolean =>
    serves(pod) &&
    pod.createdAtMs > (last.action.finishedAtMs ?? Infinity) &&
    pod.images === target.images;
  return runsAny(target, last.digests) || facts.peers.some(isOutdated) ? undefined : last;
};

const hasNotStarted = ({ reason }: Pick<ActionSummary, 'reason'>): boolean =>
  reason === 'SettleTimeout' || reason === 'Timeout' || reason === 'ReplacementNotReady';

export const noFailedImage: Precondition = {
  title:
    'If a new pod would pull another image under the same tag: has that image not just failed?',
  reason: 'TargetBusy',
  objection: (facts) => {
    const last = openFinding(facts);
    if (last === undefined) return null;
    const { verdict, action, digests, message } = last;
    const isUnready = verdict === 'Pending' && hasNotStarted(action);
    const isCurrent =
      facts.nowMs - (action.finishedAtMs ?? facts.nowMs) < RETRY_MS ||
      facts.peers.some((pod) => runsAny(pod, digests) && !(isUnready && pod.ready));
    return (verdict === 'Failed' || isUnready) && isCurrent
      ? `${message}${isUnready ? ', and did not become Ready' : ''}. Any new pod or restarted container may pull that image: pin a working digest in the pod template`
      : null;
  },
};

/** A tag without a version is meant to move. */
const floatingImage = ({ rawTarget }: ActionFacts): string | undefined =>
  ['containers', 'initContainers']
    .flatMap((field) => listAt(rawTarget, 'spec', field))
    .filter((each) => textAt(each, 'imagePullPolicy') === 'Always')
    .map((each) => textAt(each, 'image').split('/').at(-1) ?? '')
    .find((image) => !/:.*\d/.test(image));

export const imageDoubt = ({ replaces }: Action, facts: ActionFacts): string | undefined => {
  const how = replaces?.(facts);
  const last = how && openFinding(facts);
  if (last) return `${last.message}; a further pod may get that image too, so check that it works`;
  const image = how === 'ByRollout' ? floatingImage(facts) : undefined;
  return image && `all new pods pull ${image} again, which may be another build by now`;
};

const pulledAtMs = ({ containers, createdAtMs }: PodFacts): number =>
  Math.max(createdAtMs, ...containers.map(({ startedAtMs }) => startedAtMs ?? 0));

/**
 * Some runtimes report one digest for each architecture, so the pods that have run as long as the target count too.
 * A younger one may have pulled the moved tag itself.
 */
export const knownImages = (
  { replaces }: Action,
  facts: ActionFacts,
): { images?: RecordedImages } => {
  const { target, peers } = facts;
  const [how, own] = [replaces?.(facts), runningImages(target)];
  if (!how || own.length === 0) return {};
  const verdicts = new Map(
    findings(facts).flatMap(({ digests, verdict }) =>
      digests.map((each) => [each, verdict] as const),
    ),
  );
  const passed = [...verdicts.keys()].filter((each) => verdicts.get(each) === 'Passed');
  // An action on all pods must not take its measure from a young one.
  const sinceMs = (facts.rule ? peers.filter(serves) : []).reduce(
    (ms, pod) => Math.min(ms, pulledAtMs(pod)),
    pulledAtMs(target),
  );
  const running = [target, ...peers.filter(serves)]
    .filter((pod) => pulledAtMs(pod) <= sinceMs + SAME_ROLLOUT_MS)
    .flatMap(runningImages)
    .filter(({ digest }) => !verdicts.has(digest));
  const containers = own.slice(0, MAX_IMAGES).map(({ container: name, image }) => {
    const digests = running.flatMap(({ container, digest }) => (container === name ? digest : []));
    return { name, image, digests: [...new Set([...digests, ...passed])].slice(0, MAX_IMAGES) };
  });
  // The approver has been told that no requests vouch for the image.
  const isAccepted = openFinding(facts)?.verdict === 'Unproven';
  const hasClients = facts.surroundings.kind === 'unknown' || isServer(facts);
  const proof = hasClients && !isAccepted ? 'Requests' : 'Readiness';
  return {
    images: {
      revision: target.templateHash,
      proof: how === 'ByRollout' ? 'None' : proof,
      containers,
    },
  };
};
