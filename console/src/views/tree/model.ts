import { get } from "../../api/http";
import { Resource } from "../../api/query";
import type { Change, Child, Children } from "../../api/types";
import { isWithin, lineage, nameOf, parentOf } from "../../lib/paths";
import { Store } from "../../lib/store";

export const PAGE = 200;

/** The loaded pages of an expanded node's children. */
export class Listing extends Resource<Children> {
  readonly #wanted: { pages: number; append: boolean };

  constructor(path: string) {
    const wanted = { pages: 1, append: false };
    let loaded: Children[] = [];
    super(async (signal) => {
      const pages = wanted.append ? [...loaded] : [];
      wanted.append = false;
      let last = pages.at(-1);
      while (!last || (last.next && pages.length < wanted.pages)) {
        last = await get<Children>("children", { path, limit: PAGE, cursor: last?.next }, signal);
        pages.push(last);
      }
      loaded = pages;
      // A child that is deleted and created again meanwhile can be on two pages.
      const byName = new Map<string, Child>(
        pages.flatMap((page) => page.children).map((child) => [child.name, child]),
      );
      return { ...last, children: [...byName.values()] };
    });
    this.#wanted = wanted;
  }

  loadMore(): void {
    if (this.value.loading) return;
    this.#wanted.pages++;
    this.#wanted.append = true;
    this.reload();
  }
}

/** Which nodes are expanded, and their children. Its value counts the changes to that. */
export class TreeModel extends Store<number> {
  readonly #expanded = new Map<string, { listing: Listing; stop: () => void }>();

  constructor() {
    super(0);
  }

  listing(path: string): Listing | undefined {
    return this.#expanded.get(path)?.listing;
  }

  get expanded(): string[] {
    return [...this.#expanded.keys()];
  }

  expand(path: string): void {
    if (this.#expanded.has(path)) return;
    const listing = new Listing(path);
    listing.subscribe(() => this.#changed());
    this.#expanded.set(path, { listing, stop: listing.start() });
    this.#changed();
  }

  /** Its descendants are collapsed too, so that nothing hidden is kept current. */
  collapse(path: string): void {
    for (const [other, { stop }] of this.#expanded) {
      if (!isWithin(other, path)) continue;
      stop();
      this.#expanded.delete(other);
    }
    this.#changed();
  }

  /** Expands a node and its ancestors. Leaves and deleted nodes that were visited before are no longer kept current. */
  reveal(path: string): void {
    for (const [other, { listing }] of this.#expanded) {
      const { data, error } = listing.value;
      if (!isWithin(path, other) && (data?.total === 0 || error?.code === "no_node")) this.collapse(other);
    }
    for (const ancestor of lineage(path)) {
      // The node may be newer than the list of its siblings.
      const siblings = this.listing(parentOf(ancestor))?.value.data;
      const listed = siblings?.children.some(({ name }) => name === nameOf(ancestor));
      if (ancestor !== "/" && siblings && !siblings.next && !listed) this.refresh([parentOf(ancestor)]);
      this.expand(ancestor);
    }
  }

  /** The expanded nodes whose rows a change affects. A grandparent's rows have the number of children. */
  affectedBy({ type, path }: Pick<Change, "type" | "path">): string[] {
    if (type === "setData" || type === "reconfig") return [];
    return [path, parentOf(path), parentOf(parentOf(path))].filter((other) => this.#expanded.has(other));
  }

  refresh(paths: Iterable<string>): void {
    for (const path of new Set(paths)) this.listing(path)?.reload();
  }

  #changed(): void {
    this.set(this.value + 1);
  }
}
