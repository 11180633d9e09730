using System.Collections.Concurrent;
using System.Diagnostics;
using Amazon.S3;
using Azure.Storage;
using Azure.Storage.Blobs;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>A test that needs MinIO and Azurite. It is skipped without them, except with CI=true.</summary>
public sealed class BucketFactAttribute : FactAttribute
{
    public BucketFactAttribute() => Skip = BucketServer.ReasonToSkip;
}

/// <inheritdoc cref="BucketFactAttribute"/>
public sealed class BucketTheoryAttribute : TheoryAttribute
{
    public BucketTheoryAttribute() => Skip = BucketServer.ReasonToSkip;
}

/// <summary>
/// A real object store in a child process, on a loopback port and a temporary directory. It serves as a class fixture, or within
/// one test. <c>.ci/stores</c> installs the programs; RAFT_TEST_MINIO and RAFT_TEST_AZURITE name others.
/// </summary>
public abstract class BucketServer : IDisposable
{
    protected const string MinioUser = "raft-test";
    protected const string MinioPassword = "raft-test-password";
    protected const string AzureAccount = "rafttest";
    protected const string AzureKey = "cmFmdC10ZXN0LWtleQ==";

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly TemporaryDirectory _directory = new();
    private readonly ConcurrentQueue<string> _output = new();
    private Process? _process;

    // The clients read the environment. All servers accept the same credentials, so tests in parallel do not disturb each other.
    static BucketServer()
    {
        foreach (var (name, value) in Credentials)
        {
            Environment.SetEnvironmentVariable(name, value);
        }

        // A developer's own would take precedence.
        Environment.SetEnvironmentVariable("AWS_SESSION_TOKEN", null);
        Environment.SetEnvironmentVariable("AZURE_STORAGE_SAS_TOKEN", null);
    }

    /// <summary>The variables that a server or raftctl needs. This process has them too, so its children inherit them.</summary>
    public static IReadOnlyDictionary<string, string> Credentials { get; } = new Dictionary<string, string>
    {
        ["AWS_ACCESS_KEY_ID"] = MinioUser,
        ["AWS_SECRET_ACCESS_KEY"] = MinioPassword,
        ["AZURE_STORAGE_KEY"] = AzureKey,
    };

    public int Port { get; } = HostGroup.FreePorts(1)[0];

    /// <summary>The running process, for signals such as a pause.</summary>
    public int ProcessId => _process!.Id;

    internal static string? ReasonToSkip =>
        BuildServer.IsDetected || (File.Exists(MinioProgram) && File.Exists(AzuriteProgram))
            ? null
            : "Needs MinIO and Azurite: bash .ci/stores";

    protected static string MinioProgram => ProgramOf("RAFT_TEST_MINIO", "minio/bin/minio");

    protected static string AzuriteProgram => ProgramOf("RAFT_TEST_AZURITE", "azurite/node_modules/.bin/azurite-blob");

    /// <summary>Returns a server that has not started yet: "minio" or "azurite".</summary>
    public static BucketServer Of(string kind) => kind == "minio" ? new MinioServer() : new AzuriteServer();

    /// <summary>Starts the server unless it runs, on the same port and data as before, and waits until it serves.</summary>
    public async Task StartAsync()
    {
        if (_process is not null)
        {
            return;
        }

        var start = CommandOf(_directory.Path);
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        _process = Spawner.Start(start);
        _process.OutputDataReceived += Record;
        _process.ErrorDataReceived += Record;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        var clock = Stopwatch.StartNew();
        while (await Xunit.Record.ExceptionAsync(ProbeAsync) is { } failure)
        {
            if (_process.HasExited || clock.Elapsed > StartTimeout)
            {
                throw new InvalidOperationException(
                    $"{GetType().Name} did not start; see .ci/stores. Its output: {string.Join('\n', _output)}", failure);
            }

            await Task.Delay(100);
        }
    }

    /// <summary>Kills the server. Azurite saves its index only every few seconds, so it may forget recent writes.</summary>
    public void Kill() => End(Signal.Kill);

    /// <summary>Stops the server gracefully, so that it keeps every write.</summary>
    public void Stop() => End(Signal.Terminate);

    /// <summary>Starts the server if necessary, creates a new bucket, and returns its name.</summary>
    public async Task<string> CreateBucketAsync()
    {
        await StartAsync();
        var name = $"b{Guid.NewGuid():N}";
        await CreateAsync(name);
        return name;
    }

    /// <summary>Returns a value for <c>raft.backup.url</c>.</summary>
    /// <param name="path">A bucket, optionally followed by a prefix or a key.</param>
    /// <param name="port">The port of a proxy; by default the server's own.</param>
    public abstract string UrlOf(string path, int? port = null);

    /// <summary>Returns the environment variables of a server that backs up to a bucket.</summary>
    public Dictionary<string, string> EnvironmentOf(string path) => new(Credentials) { ["Raft__Backup__Url"] = UrlOf(path) };

    public void Dispose()
    {
        Kill();
        _directory.Dispose();
        GC.SuppressFinalize(this);
    }

    protected abstract ProcessStartInfo CommandOf(string directory);

    protected abstract Task ProbeAsync();

    protected abstract Task CreateAsync(string bucket);

    private static string ProgramOf(string variable, string installed) =>
        Environment.GetEnvironmentVariable(variable) ?? Path.Combine(RepositoryFiles.Root, "artifacts", "stores", installed);

    private void Record(object sender, DataReceivedEventArgs line)
    {
        if (_output.Count < 100 && line.Data is { } text)
        {
            _output.Enqueue(text);
        }
    }

    private void End(Signal signal)
    {
        if (_process is { HasExited: false })
        {
            Spawner.Send(_process.Id, signal);
            if (!_process.WaitForExit(StartTimeout))
            {
                throw new TimeoutException($"{GetType().Name} did not stop");
            }
        }

        _process?.Dispose();
        _process = null;
    }
}

/// <summary>MinIO, which implements S3.</summary>
public sealed class MinioServer : BucketServer
{
    public override string UrlOf(string path, int? port = null) => $"s3://{path}?endpoint=http://127.0.0.1:{port ?? Port}";

    public AmazonS3Client CreateClient() => new(
        MinioUser,
        MinioPassword,
        new AmazonS3Config { ServiceURL = $"http://127.0.0.1:{Port}", ForcePathStyle = true, MaxErrorRetry = 0 });

    protected override ProcessStartInfo CommandOf(string directory) =>
        new(MinioProgram, ["server", directory, "--quiet", "--address", $"127.0.0.1:{Port}"])
        {
            Environment =
            {
                ["MINIO_ROOT_USER"] = MinioUser,
                ["MINIO_ROOT_PASSWORD"] = MinioPassword,
                ["MINIO_BROWSER"] = "off",
                ["MINIO_UPDATE"] = "off",
            },
        };

    protected override async Task ProbeAsync()
    {
        using var client = CreateClient();
        await client.ListBucketsAsync();
    }

    protected override async Task CreateAsync(string bucket)
    {
        using var client = CreateClient();
        await client.PutBucketAsync(bucket);
    }
}

/// <summary>Azurite, which implements Azure Blob Storage.</summary>
public sealed class AzuriteServer : BucketServer
{
    public BlobServiceClient Client => new(
        new Uri($"http://127.0.0.1:{Port}/{AzureAccount}"),
        new StorageSharedKeyCredential(AzureAccount, AzureKey),
        new BlobClientOptions(BlobClientOptions.ServiceVersion.V2021_12_02) { Retry = { MaxRetries = 0 } });

    public override string UrlOf(string path, int? port = null) =>
        $"azblob://{path}?account={AzureAccount}&endpoint=http://127.0.0.1:{port ?? Port}/{AzureAccount}";

    protected override ProcessStartInfo CommandOf(string directory) =>
        new(AzuriteProgram, ["--blobPort", $"{Port}", "-l", directory, "--silent", "--disableTelemetry"])
        {
            Environment = { ["AZURITE_ACCOUNTS"] = $"{AzureAccount}:{AzureKey}" },
        };

    protected override Task ProbeAsync() => Client.GetPropertiesAsync();

    protected override Task CreateAsync(string bucket) => Client.CreateBlobContainerAsync(bucket);
}
