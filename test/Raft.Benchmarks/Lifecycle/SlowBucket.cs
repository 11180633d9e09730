using System.Xml.Linq;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>Serves a folder as an S3 bucket that needs 30 ms for each request, and refuses writes.</summary>
internal sealed class SlowBucket : IAsyncDisposable
{
    private const string Name = "bucket";
    private const int KeysPerPage = 1000;

    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(30);

    private readonly string _folder;
    private readonly WebApplication _server;

    private SlowBucket(string folder)
    {
        _folder = folder;
        var builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        _server = builder.Build();
        _server.Run(RespondAsync);
    }

    public string StoreUrl => $"s3://{Name}?region=us-east-1&endpoint={_server.Urls.Single()}";

    public static async Task<SlowBucket> StartAsync(string folder)
    {
        // The servers inherit these, and the bucket checks no signature.
        Environment.SetEnvironmentVariable("AWS_ACCESS_KEY_ID", "benchmark");
        Environment.SetEnvironmentVariable("AWS_SECRET_ACCESS_KEY", "benchmark");
        var bucket = new SlowBucket(folder);
        await bucket._server.StartAsync();
        return bucket;
    }

    public Uri UrlOf(string file) => new($"{_server.Urls.Single()}/{Name}/{Path.GetRelativePath(_folder, file)}");

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private async Task RespondAsync(HttpContext context)
    {
        await Task.Delay(Latency);
        var key = context.Request.Path.Value![(Name.Length + 1)..].TrimStart('/');
        if (!HttpMethods.IsGet(context.Request.Method))
        {
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
        }
        else if (key.Length > 0)
        {
            var file = new FileInfo(Path.Combine(_folder, key));
            context.Response.ContentLength = file.Length;
            await context.Response.SendFileAsync(file.FullName);
        }
        else
        {
            var query = context.Request.Query;
            await context.Response.WriteAsync(List($"{query["prefix"]}", $"{query["continuation-token"]}").ToString());
        }
    }

    private XElement List(string prefix, string after)
    {
        var folder = new DirectoryInfo(Path.Combine(_folder, prefix));
        var rest = (folder.Exists ? folder.GetFileSystemInfos() : [])
            .Where(entry => string.CompareOrdinal(entry.Name, after) > 0)
            .OrderBy(static entry => entry.Name, StringComparer.Ordinal)
            .ToList();
        var isTruncated = rest.Count > KeysPerPage;
        return new XElement(
            "ListBucketResult",
            new XElement("Name", Name),
            new XElement("IsTruncated", isTruncated),
            isTruncated ? new XElement("NextContinuationToken", rest[KeysPerPage - 1].Name) : null,
            rest.Take(KeysPerPage).Select(entry => entry is FileInfo file
                ? new XElement("Contents", new XElement("Key", prefix + file.Name), new XElement("Size", file.Length))
                : new XElement("CommonPrefixes", new XElement("Prefix", $"{prefix}{entry.Name}/"))));
    }
}
