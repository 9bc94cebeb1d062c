//! Backup, restore and undelete.
