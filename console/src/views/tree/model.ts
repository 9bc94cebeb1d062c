import { get, type Query } from "../../api/http";
import { Resource } from "../../api/query";
import type { Change, Child, Children } from "../../api/types";
import { isWithin, lineage, nameOf, parentOf } from "../../lib/paths";
import { Store } from "../../lib/store";

export const PAGE = 200;
/** With a filter an answer can be short, so a page takes up to this many. */
const FILTERED_REQUESTS = 10;

/** The loaded pages of an expanded node's children. */
export class Listing extends Resource<Children> {
  readonly #wanted: { pages: number; append: boolean };

  constructor(
    path: string,
    readonly filter?: string,
  ) {
    const wanted = { pages: 1, append: false };
    let loaded: Children[] = [];
    super(async (signal) => {
      const pages = wanted.append ? [...loaded] : [];
      wanted.append = false;
      let last = pages.at(-1);
      const isShort = () =>
        pages.length < wanted.pages * (filter ? FILTERED_REQUESTS : 1) &&
        pages.reduce((sum, page) => sum + page.children.length, 0) < wanted.pages * PAGE;
      while (!last || (last.next && isShort())) {
        const query: Query = { path, filter, order: "natural", limit: PAGE, cursor: last?.next };
        last = await get<Children>("children", query, signal);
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
  #filter: { path: string; text?: string } = { path: "/" };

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
    const listing = new Listing(path, this.#filterOf(path));
    listing.subscribe(() => this.#changed());
    this.#expanded.set(path, { listing, stop: listing.start() });
    this.#changed();
  }

  /** Shows only those children of one node whose names contain the text. */
  filter(path: string, text: string | undefined): void {
    this.#filter = { path, text };
    for (const [other, { listing, stop }] of [...this.#expanded]) {
      if (listing.filter === this.#filterOf(other)) continue;
      stop();
      this.#expanded.delete(other);
      this.expand(other);
    }
    if (text) this.expand(path);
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

  #filterOf(path: string): string | undefined {
    return path === this.#filter.path ? this.#filter.text : undefined;
  }

  #changed(): void {
    this.set(this.value + 1);
  }
}
