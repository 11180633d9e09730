using System.CommandLine;
using Raft.Actors.Storage.Files;
using Raft.Backups;
using Raft.Backups.Stores;

namespace Raft.Commands;

/// <summary>
/// Reads and writes the backups that a command line names by a path or a URL, with the keys of its options or its environment.
/// The variables are those of a server, so that a command in its container needs no options.
/// </summary>
internal sealed class BackupFiles(IReadOnlyDictionary<string, string> environment)
{
    private const string KeyVariable = "Raft__Backup__EncryptionKey";
    private const string KeyFileVariable = "Raft__Backup__EncryptionKeyFile";
    private const string UnencryptedVariable = "Raft__Backup__AllowUnencrypted";

    // Each read that misses the buffer goes through the thread pool, and a backup has two reads per block.
    private const int BufferBytes = 1024 * 1024;

    private readonly Option<string?> _keyFile = CommandHelpers.NonEmpty<string?>(
        "--key-file", $"A file with the encryption keys; the first one writes. Default: {KeyVariable} or {KeyFileVariable}");

    private readonly Option<bool> _allowsUnencrypted =
        new("--allow-unencrypted") { Description = "Read a backup that is not encrypted although a key is set" };

    /// <summary>The option of the commands that write a backup.</summary>
    public Option<bool> Unencrypted { get; } = new("--unencrypted")
    {
        Description = "Write the backup without a key, even if the cluster has one or the backup goes to a bucket",
    };

    /// <summary>Adds the options for keys to a command.</summary>
    public CliCommand AddTo(CliCommand command)
    {
        command.Add(_keyFile);
        command.Add(_allowsUnencrypted);
        return command;
    }

    /// <summary>Adds the location of a backup and the options for keys to a command, and prefixes its I/O errors.</summary>
    public CliCommand WithBackup(CliCommand command, Func<ParseResult, string, Task<int>> run) =>
        AddTo(command).WithFile(run, "A path, s3://bucket/prefix/name or azblob://container/prefix/name?account=name");

    /// <exception cref="RaftConfigurationException">A key is invalid, or its file is unreadable.</exception>
    public ObjectCodec CodecOf(ParseResult parsed)
    {
        var keys = parsed.GetValue(_keyFile) is { } file
            ? EncryptionKeys.Read(default, (_keyFile.Name, file))
            : EncryptionKeys.Read((KeyVariable, Variable(KeyVariable)), (KeyFileVariable, Variable(KeyFileVariable)));
        var isAllowed = Variable(UnencryptedVariable)?.ToUpperInvariant() is "TRUE" or "ON";
        return new ObjectCodec(keys, isAllowed || parsed.GetValue(_allowsUnencrypted));
    }

    /// <summary>Returns the codec of a new backup at a location.</summary>
    /// <exception cref="UsageException">It would reach a bucket unencrypted by accident, or the options conflict.</exception>
    public ObjectCodec CodecToWrite(ParseResult parsed, string location)
    {
        if (parsed.GetValue(Unencrypted))
        {
            return parsed.GetValue(_keyFile) is null
                ? new ObjectCodec(EncryptionKeys.Declined)
                : throw new UsageException($"{Unencrypted.Name} would ignore {_keyFile.Name}; use one of them");
        }

        var codec = CodecOf(parsed);
        return codec.IsChosen || Locate(location).IsLocal
            ? codec
            : throw new UsageException(
                $"the backup would reach the bucket unencrypted; pass {_keyFile.Name}, or {Unencrypted.Name} if you mean that");
    }

    /// <summary>Opens a backup as it is stored, to read it once.</summary>
    public static async Task<T> ReadAsync<T>(string location, Func<Stream, long?, Task<T>> read)
    {
        var url = Locate(location);
        if (url.IsLocal)
        {
            await using var file = OpenFile(url.Path);
            return await read(file, file.CanSeek ? file.Length : null);
        }

        var (folder, key) = SplitObject(url);
        using var store = folder.Open();
        await using var download = await store.OpenAsync(key, CancellationToken.None);
        return await read(download, null);
    }

    /// <summary>
    /// Opens a backup as it is stored, to read it several times. One in a bucket is downloaded to a temporary file first, because
    /// a bucket drops a connection that waits for a server, and a restore must not depend on it halfway.
    /// </summary>
    public static async Task<Stream> OpenSeekableAsync(string location, ParseResult parsed)
    {
        if (Locate(location) is not { IsLocal: true } local)
        {
            return await ReadAsync(location, (download, _) => CopyToTemporaryFileAsync(download, parsed));
        }

        var file = OpenFile(local.Path);
        if (file.CanSeek)
        {
            return file;
        }

        await using var pipe = file;
        return await CopyToTemporaryFileAsync(pipe, parsed);
    }

    /// <summary>Creates a private file without a name, so that even a killed process leaves nothing behind.</summary>
    private static async Task<FileStream> CreateTemporaryAsync()
    {
        var path = Path.Combine(Path.GetTempPath(), $"raftctl-{Path.GetRandomFileName()}{BackupFormat.Extension}");
        await PrivateFiles.CreateStandalone(path).DisposeAsync();
        try
        {
            return new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, BufferBytes);
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>Writes a new backup, which appears only when it is complete.</summary>
    /// <exception cref="IOException">It exists, or cannot be written.</exception>
    public static async Task<T> WriteAsync<T>(string location, ObjectCodec codec, Func<BackupWriter, Task<T>> write)
    {
        var url = Locate(location);
        if (url.IsLocal)
        {
            return await BackupWriter.WriteFileAsync(url.Path, codec, write);
        }

        var (folder, key) = SplitObject(url);
        using var store = new EncodedStore(folder.Open(), codec);
        T result = default!;
        if ((await store.ListAsync(string.Empty, CancellationToken.None)).Any(other => other.Name == key))
        {
            throw new IOException("that name already exists, and a backup never overwrites anything; choose another name");
        }

        if (!await store.PutAsync(key, async output => result = await write(new BackupWriter(output)), CancellationToken.None))
        {
            throw new IOException(
                "that name already exists, although it was free when the upload began. If a response of the store was lost, it "
                + "is this backup: check it with 'raftctl backup verify', or choose another name");
        }

        return result;
    }

    private static async Task<Stream> CopyToTemporaryFileAsync(Stream source, ParseResult parsed)
    {
        var copy = await CreateTemporaryAsync();
        try
        {
            return await ProgressBar.RunAsync(parsed, "downloading", async report =>
            {
                await new ProgressStream(source, totalBytes: null, report).CopyToAsync(copy, BufferBytes);
                copy.Position = 0;
                return copy;
            });
        }
        catch
        {
            await copy.DisposeAsync();
            throw;
        }
    }

    // A file's name may have a colon, as in a time of day.
    private static StoreUrl Locate(string location) =>
        StoreUrl.Parse("the backup", StoreUrl.IsUrl(location) ? location : Path.GetFullPath(location));

    private static (StoreUrl Store, string Key) SplitObject(StoreUrl url) => url.Path.Length > 0
        ? url.Split()
        : throw new IOException("this names a bucket, not a backup in it; 'raftctl archive list' prints the newest bases");

    private static FileStream OpenFile(string path) => Directory.Exists(path)
        ? throw new IOException("this names a folder, not a backup in it; 'raftctl archive list' prints the newest bases")
        : new(path, FileMode.Open, FileAccess.Read, FileShare.Read, BufferBytes, FileOptions.SequentialScan);

    // .NET's configuration ignores the case of a variable's name, so a server with RAFT__BACKUP__ENCRYPTIONKEY has a key.
    private string? Variable(string name) =>
        environment.FirstOrDefault(variable => variable.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;
}
