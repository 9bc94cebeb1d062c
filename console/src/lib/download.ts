/** Lets the browser save a file. */
export function download(content: Blob | Uint8Array, name: string): void {
  // With this type, the content is never shown as a page of the console's origin.
  const blob = new Blob([content as BlobPart], { type: "application/octet-stream" });
  const link = document.createElement("a");
  link.href = URL.createObjectURL(blob);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** A node's name, reduced to what is harmless in the name of a file. */
export function fileName(name: string): string {
  return name === "/" ? "root" : name.replace(/[^\p{L}\p{N}._-]+/gu, "_").slice(0, 60);
}
