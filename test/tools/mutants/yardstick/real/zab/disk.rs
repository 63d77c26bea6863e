//! The data directory, whose files are replaced atomically and durably.
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

pub fn invalid(reason: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason)
}

pub struct Directory(PathBuf);

impl Directory {
    pub fn open(path: &Path) -> io::Result<Directory> {
        fs::create_dir_all(path)?;
        File::open(path.join(".."))?.sync_all()?;
        // The previous process may have died between a rename and its sync.
        File::open(path)?.sync_all()?;
        Ok(Directory(path.into()))
    }

    pub fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        match fs::read(self.0.join(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            result => result.map(Some),
        }
    }

    /// Returns the new file, positioned at its end.
    pub fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<File> {
        let temporary = self.0.join(format!("{}.tmp", name));
        let mut file = File::create(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(temporary, self.0.join(name))?;
        File::open(&self.0)?.sync_all()?;
        Ok(file)
    }
}
