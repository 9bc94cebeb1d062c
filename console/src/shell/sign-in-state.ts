import { Store } from "../lib/store";

/** Whether the sign-in dialog is open. Any view can open it. */
export const signingIn = new Store(false);
