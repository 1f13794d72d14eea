// SPDX-License-Identifier: Apache-2.0
/**
 * Searches for the smallest change that removes a violation: one candidate if that is enough, else up to three that each
 * remove a cause. A fix counts only if a complete search of the edited objects finds the violation gone, and nothing
 * new on any workload that the edits reach, whether or not a policy selects it.
 */
import { at } from '../../kubernetes/objects/raw-json.ts';
import type { Limits } from '../../theory/checking/search.ts';
import { type Candidate, candidatesFor, type Range } from './candidates.ts';
import { obstaclesOf } from './configuration/findings.ts';
import { type Edit, type Fix, fixOf, objectText } from './finding.ts';
import { type Circumstances, type Inventory, inventoriesOf, manifestsOf } from './inventory.ts';
import { applyEdits, type Manifest } from './manifest.ts';
import { type ModelCheck, modelCheck } from './model-check.ts';
import { addsReplicas, keepsOwnData } from './own-data.ts';
import type { Lever, Violation } from './properties/violation.ts';

const MAX_CHANGES = 3;

/** A workload with its result. */
export interface Checked extends ModelCheck {
  readonly inventory: Inventory;
}

/** A fix, and the kinds of changes in it. */
export interface Repair extends Fix {
  readonly levers: readonly Lever[];
}

/** Finds the nearest value that is good, by doubling the distance and then bisecting. */
const nearest = (range: Range, isGood: (edits: readonly Edit[]) => boolean) => {
  const { object, path, from, limit, unit } = range;
  const editsAt = (distance: number): readonly Edit[] => {
    const value = from + Math.sign(limit - from) * distance;
    return [{ object, path, value: unit === undefined ? value : `${value}${unit}` }];
  };
  const most = Math.abs(limit - from);
  let [bad, good] = [0, Math.min(1, most)];
  while (good > bad && !isGood(editsAt(good))) [bad, good] = [good, Math.min(most, 2 * good)];
  if (good === bad) return null;
  while (good - bad > 1) {
    const middle = Math.floor((good + bad) / 2);
    if (isGood(editsAt(middle))) good = middle;
    else bad = middle;
  }
  return editsAt(good);
};

const chosen = (candidate: Candidate, isGood: (edits: readonly Edit[]) => boolean) => {
  if ('limit' in candidate) return nearest(candidate, isGood);
  return isGood(candidate) ? candidate : null;
};

/** Leaves out the edits that change nothing. */
const effective = (inventory: Inventory, edits: readonly Edit[]): readonly Edit[] =>
  edits.filter(({ object, path, value }) => {
    const manifest = manifestsOf(inventory).find(({ id }) => objectText(id) === objectText(object));
    return manifest !== undefined && at(manifest.raw, ...path.map(String)) !== value;
  });

const causesIn = ({ violations }: ModelCheck, { key }: Violation): number => {
  const found = violations.find((each) => each.key === key);
  return found === undefined ? 0 : (found.causes ?? 1);
};

const warningsOf = ({ violations, inventory }: Checked): readonly string[] => [
  ...violations.filter(({ level }) => level === 'warning').map(({ key }) => key),
  ...obstaclesOf(inventory)
    .filter(({ level }) => level === 'warning')
    .map(({ rule, field }) => `${rule} ${objectText(field.object)}`),
];

/**
 * A note may take the place of a warning, as when a group that could not be restarted now can. A workload that the fix
 * is not for must not gain a note either, nor a risk, which is reported as a warning if it is avoidable.
 */
const isWorse = (before: Checked, after: Checked, isNeighbour: boolean): boolean => {
  const known = warningsOf(before);
  const isNewRisk = ({ key, level }: Violation): boolean =>
    level === 'size' && !before.violations.some((each) => each.key === key);
  return (
    warningsOf(after).some((each) => !known.includes(each)) ||
    (before.inventory.budgets.length > 0 && after.inventory.budgets.length === 0) ||
    (isNeighbour &&
      (after.violations.length > before.violations.length || after.violations.some(isNewRisk)))
  );
};

/** All that a fix may reach. */
export interface Surroundings {
  readonly manifests: readonly Manifest[];
  /** Also those that are not to be checked. */
  readonly inventories: readonly Inventory[];
  readonly circumstances: Circumstances;
}

/** With new labels, pods may be selected by any object of their namespace. */
const relabels = (edits: readonly Edit[]): boolean =>
  edits.some(({ path }) => path.includes('labels'));

/** Finds fixes for the violations of a set of workloads. */
export class Repairs {
  readonly #surroundings: Surroundings;
  readonly #limits: Limits;
  /** By the objects that they depend on. */
  readonly #dependents = new Map<string, Inventory[]>();
  readonly #checks = new Map<Inventory, Checked>();
  readonly #results = new Map<string, Checked | null>();

  constructor(surroundings: Surroundings, limits: Limits) {
    this.#surroundings = surroundings;
    this.#limits = limits;
    for (const inventory of surroundings.inventories) {
      for (const { id } of manifestsOf({ ...inventory, selecting: [] })) {
        const dependents = this.#dependents.getOrInsert(objectText(id), []);
        dependents.push(inventory);
      }
    }
  }

  /** Checks a workload as it is, once. */
  check(inventory: Inventory): Checked {
    const { circumstances } = this.#surroundings;
    return this.#checks.getOrInsertComputed(inventory, () => ({
      ...modelCheck(inventory, circumstances, this.#limits),
      inventory,
    }));
  }

  /** Checks a workload after edits; `null` if they make a rule invalid, or the search is inconclusive. */
  #after({ inventory }: Checked, edits: readonly Edit[]): Checked | null {
    const { workload, policies, invariants } = inventory;
    const { manifests, circumstances } = this.#surroundings;
    const key = JSON.stringify([workload.id, policies[0]?.id, edits]);
    const known = this.#results.get(key);
    if (known !== undefined) return known;
    if (this.#limits.isOverdue?.() === true) return null;
    const around = relabels(edits)
      ? manifests.filter(({ id }) => id.namespace === workload.id.namespace)
      : [];
    const edited = inventoriesOf(
      applyEdits([...manifestsOf(inventory), ...around], edits),
      circumstances,
    ).find((each) => objectText(each.workload.id) === objectText(workload.id));
    const isValid =
      edited?.policies.length === policies.length && edited.invariants.length === invariants.length;
    const check = isValid ? modelCheck(edited, circumstances, this.#limits) : null;
    const result = edited && check?.isComplete ? { ...check, inventory: edited } : null;
    this.#results.set(key, result);
    return result;
  }

  #reachedBy({ inventory }: Checked, edits: readonly Edit[]): readonly Inventory[] {
    const { namespace } = inventory.workload.id;
    const reached = relabels(edits)
      ? this.#surroundings.inventories.filter(({ workload }) => workload.id.namespace === namespace)
      : edits.flatMap(({ object }) => this.#dependents.get(objectText(object)) ?? []);
    return [...new Set([inventory, ...reached])];
  }

  /** Refuses what no search can show to be harmless. */
  #isAdmissible(checked: Checked, edits: readonly Edit[]): boolean {
    const isForAll = edits.some(({ object }) => object.namespace === '');
    if (isForAll && this.#surroundings.circumstances.isPartial === true) return false;
    return !this.#reachedBy(checked, edits).some(
      (each) => addsReplicas(each, edits) && keepsOwnData(each),
    );
  }

  /** Finds a workload that is worse off after the edits, or cannot be shown not to be. */
  #worsenedBy(checked: Checked, edits: readonly Edit[]): Inventory | undefined {
    return this.#reachedBy(checked, edits).find((inventory) => {
      const before = this.check(inventory);
      const after = this.#after(before, edits);
      return after === null || isWorse(before, after, before !== checked);
    });
  }

  /** Lists the risks that edits uncover. Each is a warning if it is avoidable, as when five voters may share a node. */
  #uncoveredBy(checked: Checked, edits: readonly Edit[]): readonly Violation[] {
    const isKnown = ({ key }: Violation) => checked.violations.some((each) => each.key === key);
    return (this.#after(checked, edits)?.violations ?? [])
      .filter((each) => each.level === 'size' && !isKnown(each))
      .map((risk) => ({ ...risk, levers: risk.levers.filter((lever) => lever !== 'size') }));
  }

  /** Adds one candidate to a partial fix, so that at most so many causes are left. */
  #extend(checked: Checked, violation: Violation, partial: Repair, causes: number): Repair | null {
    const current = partial.edits.length === 0 ? checked : this.#after(checked, partial.edits);
    if (current === null || causesIn(current, violation) === 0) return null;
    const withPartial = (edits: readonly Edit[]) => [
      ...partial.edits,
      ...effective(current.inventory, edits),
    ];
    const isGood = (edits: readonly Edit[]): boolean => {
      const all = withPartial(edits);
      const isNew = all.length > partial.edits.length;
      const after = isNew && this.#isAdmissible(checked, all) ? this.#after(checked, all) : null;
      return after !== null && causesIn(after, violation) <= causes;
    };
    for (const { lever, candidate } of candidatesFor(current.inventory, violation)) {
      const found = chosen(candidate, isGood);
      const edits = found && withPartial(found);
      if (edits && (causes > 0 || this.#worsenedBy(checked, edits) === undefined)) {
        return { ...fixOf(edits), levers: [...partial.levers, lever] };
      }
    }
    return null;
  }

  /** Removes one cause after the other, until a single candidate removes the rest. */
  #removeCauses(checked: Checked, violation: Violation, partial: Repair): Repair | null {
    const whole = this.#extend(checked, violation, partial, 0);
    const { causes = 1 } = violation;
    if (whole !== null || causes <= 1 || partial.levers.length + 1 >= MAX_CHANGES) return whole;
    const longer = this.#extend(checked, violation, partial, causes - 1);
    const after = longer && this.#after(checked, longer.edits);
    const left = after?.violations.find(({ key }) => key === violation.key);
    return longer && left ? this.#removeCauses(checked, left, longer) : null;
  }

  /** Finds a fix; `null` if no candidate works. */
  of(checked: Checked, violation: Violation): Repair | null {
    const repair = this.#removeCauses(checked, violation, {
      description: '',
      edits: [],
      levers: [],
    });
    if (repair === null) return null;
    return this.#uncoveredBy(checked, repair.edits).reduce((partial, risk) => {
      const longer = this.#extend(checked, risk, partial, 0);
      const after = longer && this.#after(checked, longer.edits);
      return longer && after && causesIn(after, violation) === 0 ? longer : partial;
    }, repair);
  }

  /** Checks the usual fix of a setting. Nothing is added to it, so an avoidable risk that it uncovers is harm too. */
  harmedBy(checked: Checked, edits: readonly Edit[]): Inventory | undefined {
    const partial = { ...fixOf(edits), levers: [] };
    const isAvoidable = (risk: Violation) => this.#removeCauses(checked, risk, partial) !== null;
    return (
      this.#worsenedBy(checked, edits) ??
      (this.#uncoveredBy(checked, edits).some(isAvoidable) ? checked.inventory : undefined)
    );
  }
}
