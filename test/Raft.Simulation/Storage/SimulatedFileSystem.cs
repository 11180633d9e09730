using System.IO.Enumeration;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.TestKit.World;

namespace Raft.Simulation.Storage;

/// <summary>An operation that changes the file system, and that a fault can therefore interrupt.</summary>
internal enum FileOperation
{
    Create,
    Write,
    Truncate,
    Sync,
    Move,
    Delete,
    SyncDirectory,
}

internal enum FileFault
{
    None,

    /// <summary>The operation fails, as with EIO or ENOSPC.</summary>
    Error,

    /// <summary>The process dies during the operation. All later ones fail, until a restart.</summary>
    Crash,
}

/// <summary>The failure of an operation that a <see cref="FileFault"/> has interrupted.</summary>
internal sealed class InjectedIOException() : IOException(Text)
{
    public const string Text = "injected I/O error";
}

/// <summary>
/// An in-memory file system that makes few promises. A file's content is durable after its sync, and a directory's entries after
/// the directory's sync. A power loss keeps any subset of the rest, except that a rename is atomic, and that changes to one name
/// keep their order. There are no links, owners or sharing modes.
/// </summary>
internal sealed class SimulatedFileSystem(SeededRandom random) : IFileSystem
{
    private readonly Folder _root = new();
    private readonly List<Change> _unsynced = [];

    /// <summary>Chooses the fault for each operation, given its path.</summary>
    public Func<FileOperation, string, FileFault> ChooseFault { get; set; } = static (_, _) => FileFault.None;

    public bool IsCrashed { get; private set; }

    /// <summary>Ends a crash. The cache outlives the process, but may have dropped what a failed sync left in it.</summary>
    public void Restart()
    {
        IsCrashed = false;
        foreach (var file in FilesBelow(_root).Where(_ => random.Chance(0.25)))
        {
            file.Evict();
        }
    }

    /// <summary>Loses what was not synced, except that each sector and each directory change survives by chance.</summary>
    public void LosePower(double probability)
    {
        IsCrashed = false;
        Commit(_ => random.Chance(probability));
        _unsynced.Clear();
        Reload(_root);
        foreach (var file in FilesBelow(_root))
        {
            file.LosePower(probability);
        }

        static void Reload(Folder folder)
        {
            folder.Cached = new(folder.Durable, StringComparer.Ordinal);
            folder.Cached.Values.OfType<Folder>().ToList().ForEach(Reload);
        }
    }

    /// <summary>Makes everything durable, as the kernel does after a while.</summary>
    public void WriteBack()
    {
        Commit(static _ => true);
        foreach (var file in FilesBelow(_root))
        {
            file.Sync();
            file.Evict();
        }
    }

    /// <summary>Runs operations that belong to the test, and not to the code under test.</summary>
    public void WithoutFaults(Action action)
    {
        var chooseFault = ChooseFault;
        ChooseFault = static (_, _) => FileFault.None;
        action();
        ChooseFault = chooseFault;
    }

    public SimulatedFile? FindFile(string path) => Find(path) as SimulatedFile;

    public bool FileExists(string path) => Find(path) is SimulatedFile;

    public bool DirectoryExists(string path) => Find(path) is Folder;

    public string? GetLinkTarget(string path) => null;

    public string[] GetFiles(string directory, string pattern) =>
    [
        .. GetFolder(directory).Cached
            .Where(entry => entry.Value is SimulatedFile && FileSystemName.MatchesSimpleExpression(pattern, entry.Key))
            .Select(entry => Path.Combine(directory, entry.Key))
            .OrderBy(_ => random.NextBits()),
    ];

    public long GetSize(string path) =>
        Find(path) is Folder folder ? FilesBelow(folder).Sum(static file => file.Length) : GetFile(path).Length;

    public long? GetFreeBytes(string directory) => null;

    public IFile Create(string path, bool isPublic = false)
    {
        var file = new SimulatedFile(random);
        RequireFree(path);
        Apply(FileOperation.Create, path, new Change(file, null, EntryOf(path)));
        return new Handle(this, file, path);
    }

    public IFile Open(string path, FileAccess access, FileShare share) => new Handle(this, GetFile(path), path);

    public Stream OpenSequential(string path) => new MemoryStream(this.ReadAllBytes(path), writable: false);

    public void CopyOwner(string from, string to)
    {
        // Files have no owners.
    }

    public void Move(string from, string to, bool overwrite = false)
    {
        if (!overwrite)
        {
            RequireFree(to);
        }

        Apply(FileOperation.Move, from, new Change(Find(from) ?? GetFile(from), EntryOf(from), EntryOf(to)));
        if (Path.GetExtension(to) == Path.GetExtension(SpareFiles.Pattern))
        {
            GetFile(to).OnRetired();
        }
    }

    public void Delete(string path)
    {
        if (Find(path) is { } node)
        {
            Apply(FileOperation.Delete, path, new Change(node, EntryOf(path), null));
        }
    }

    public void CreateDirectory(string path, bool isRoot = false)
    {
        if (!DirectoryExists(path))
        {
            CreateDirectory(Path.GetDirectoryName(path)!);
            RequireFree(path);
            Apply(FileOperation.Create, path, new Change(new Folder(), null, EntryOf(path)));
        }
    }

    public void DeleteDirectory(string path)
    {
        foreach (var child in GetFolder(path).Cached.Keys.Select(name => Path.Combine(path, name)).ToList())
        {
            if (DirectoryExists(child))
            {
                DeleteDirectory(child);
            }
            else
            {
                Delete(child);
            }
        }

        Delete(path);
    }

    public void SyncDirectory(string path)
    {
        var folder = GetFolder(path);
        ThrowIfAny(Begin(FileOperation.SyncDirectory, path));
        Commit(change => change.Entries.Any(entry => entry.Folder == folder));
    }

    /// <summary>Returns the fault that interrupts an operation, which may still have a partial effect.</summary>
    private FileFault Begin(FileOperation operation, string path)
    {
        // The exception that stands for a crash still runs catch and finally blocks, which must not reach the disk.
        if (IsCrashed)
        {
            throw new InjectedIOException();
        }

        var fault = ChooseFault(operation, path);
        IsCrashed = fault == FileFault.Crash;
        return fault;
    }

    private static void ThrowIfAny(FileFault fault)
    {
        if (fault != FileFault.None)
        {
            throw new InjectedIOException();
        }
    }

    private void Apply(FileOperation operation, string path, Change change)
    {
        ThrowIfAny(Begin(operation, path));
        change.ApplyTo(static folder => folder.Cached);
        _unsynced.Add(change);
    }

    /// <summary>Makes the selected changes durable, with all earlier changes to their names.</summary>
    private void Commit(Func<Change, bool> isSelected)
    {
        var entries = new HashSet<Entry>();
        var committed = new Stack<Change>();
        for (var i = _unsynced.Count - 1; i >= 0; i--)
        {
            var change = _unsynced[i];
            if (isSelected(change) || entries.Overlaps(change.Entries))
            {
                entries.UnionWith(change.Entries);
                committed.Push(change);
                _unsynced.RemoveAt(i);
            }
        }

        foreach (var change in committed)
        {
            change.ApplyTo(static folder => folder.Durable);
        }
    }

    private object? Find(string path) => Path.GetDirectoryName(path) is { } parent
        ? (Find(parent) as Folder)?.Cached.GetValueOrDefault(Path.GetFileName(path))
        : _root;

    private Folder GetFolder(string path) => Find(path) as Folder ?? throw new DirectoryNotFoundException($"{path} is missing");

    private SimulatedFile GetFile(string path) => FindFile(path) ?? throw new FileNotFoundException($"{path} is missing");

    private Entry EntryOf(string path) => new(GetFolder(Path.GetDirectoryName(path)!), Path.GetFileName(path));

    private void RequireFree(string path)
    {
        if (Find(path) is not null)
        {
            throw new IOException($"{path} already exists");
        }
    }

    private static IEnumerable<SimulatedFile> FilesBelow(Folder folder) =>
        folder.Cached.Values.SelectMany(static node => node is Folder child ? FilesBelow(child) : [(SimulatedFile)node]);

    /// <summary>A directory. Each name refers to a <see cref="Folder"/> or a <see cref="SimulatedFile"/>.</summary>
    private sealed class Folder
    {
        public SortedDictionary<string, object> Cached { get; set; } = new(StringComparer.Ordinal);

        public SortedDictionary<string, object> Durable { get; } = new(StringComparer.Ordinal);
    }

    private sealed record Entry(Folder Folder, string Name);

    /// <summary>A rename. A creation has no source, and a deletion has no target.</summary>
    private sealed record Change(object Node, Entry? From, Entry? To)
    {
        public IEnumerable<Entry> Entries => new[] { From, To }.OfType<Entry>();

        public void ApplyTo(Func<Folder, SortedDictionary<string, object>> entriesOf)
        {
            if (From is not null)
            {
                entriesOf(From.Folder).Remove(From.Name);
            }

            if (To is not null)
            {
                entriesOf(To.Folder)[To.Name] = Node;
            }
        }
    }

    private sealed class Handle(SimulatedFileSystem fileSystem, SimulatedFile file, string path) : IFile
    {
        private bool _isDisposed;

        public long Length => Content.Length;

        private SimulatedFile Content => _isDisposed ? throw new ObjectDisposedException(path) : file;

        public int Read(Span<byte> buffer, long offset) => Content.Read(buffer, offset);

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            if (fileSystem.Begin(FileOperation.Write, path) != FileFault.None)
            {
                Content.WritePrefix(bytes, offset);
                throw new InjectedIOException();
            }

            Content.Write(bytes, offset);
        }

        public void Truncate(long length)
        {
            ThrowIfAny(fileSystem.Begin(FileOperation.Truncate, path));
            Content.Truncate(length);
        }

        public void Sync()
        {
            var fault = fileSystem.Begin(FileOperation.Sync, path);
            if (fault == FileFault.Error)
            {
                Content.FailSync();
            }

            ThrowIfAny(fault);
            Content.Sync();
        }

        public void Dispose() => _isDisposed = true;
    }
}
