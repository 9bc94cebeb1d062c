export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1) || "/";
}

export function childOf(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

/** The root, every ancestor and the path itself. */
export function lineage(path: string): string[] {
  const paths = ["/"];
  let current = "";
  for (const name of path.split("/").filter(Boolean)) {
    current += `/${name}`;
    paths.push(current);
  }
  return paths;
}

export function isWithin(path: string, root: string): boolean {
  return root === "/" || path === root || path.startsWith(`${root}/`);
}

/** A typed path with one slash at the start, and none doubled or at the end. */
export function normalize(typed: string): string {
  return `/${typed.split("/").filter(Boolean).join("/")}`;
}

/** As `normalize`, but a path without a slash at its start lies below `parent`. */
export function resolve(parent: string, typed: string): string {
  return normalize(typed.startsWith("/") ? typed : `${parent}/${typed}`);
}
