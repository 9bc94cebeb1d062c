import { get } from "../../api/http";
import type { Instance, Lock, Recipes, Service } from "../../api/types";

export const SORTS = ["path", "size", "age"] as const;
type Recipe = Lock | Service;

/** All that have an ephemeral node. The cost does not depend on the size of the tree. */
export async function loadRecipes(path: string, signal: AbortSignal) {
  const steps: Recipes[] = [];
  do {
    steps.push(await get<Recipes>("recipes", { path, walk: false, cursor: steps.at(-1)?.next }, signal));
  } while (steps.at(-1)?.next);
  return {
    locks: steps.flatMap((step) => step.locks),
    services: steps.flatMap((step) => step.services),
    unreadable: steps.reduce((sum, step) => sum + step.unreadable, 0),
  };
}

/** Adds what only a walk finds. Its other results are left out, because they may have ended since. */
export function withPermanent(live: Service[], walk: Recipes[]): Service[] {
  const permanent = walk
    .flatMap((step) => step.services)
    .filter(({ instances }) => instances.every(({ session }) => !session));
  return [...new Map([...permanent, ...live].map((service) => [service.path, service])).values()];
}

/** A queue that is not listed is taken to have one holder. */
export function waitersOf({ total, contenders }: Lock): number {
  return Math.max(total - (contenders.filter(({ holder }) => holder).length || 1), 0);
}

export function endpointsOf({ address, port, ssl_port }: Instance): string {
  const host = address?.includes(":") ? `[${address}]` : (address ?? "");
  return (
    [port !== null && `${host}:${port}`, ssl_port !== null && `${host}:${ssl_port} (TLS)`]
      .filter(Boolean)
      .join(", ") || host
  );
}

function textsOf(recipe: Recipe): (string | null)[] {
  return "contenders" in recipe
    ? recipe.contenders.flatMap(({ identity, session }) => [identity, session])
    : recipe.instances.flatMap((instance) => [instance.id, instance.session, endpointsOf(instance)]);
}

function oldestEntry(recipe: Recipe): number {
  const times =
    "contenders" in recipe
      ? recipe.contenders.map(({ created }) => created)
      : recipe.instances.flatMap(({ registered }) => registered ?? []);
  return Math.min(Number.MAX_SAFE_INTEGER, ...times);
}

const RANKS = {
  path: () => 0,
  size: (recipe: Recipe) => -("contenders" in recipe ? waitersOf(recipe) : recipe.total),
  age: oldestEntry,
};
const naturalOrder = new Intl.Collator("en", { numeric: true }).compare;

export function filterAndSort<R extends Recipe>(
  recipes: R[],
  filter: string,
  sort: (typeof SORTS)[number],
): R[] {
  const wanted = filter.toLowerCase();
  return recipes
    .filter((recipe) =>
      [recipe.path, ...textsOf(recipe)].some((text) => text?.toLowerCase().includes(wanted)),
    )
    .sort((a, b) => RANKS[sort](a) - RANKS[sort](b) || naturalOrder(a.path, b.path));
}
