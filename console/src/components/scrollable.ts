/** The attributes of an element that may scroll. Safari lets the keyboard reach it only with these. */
export const SCROLLABLE = { tabIndex: 0 };
