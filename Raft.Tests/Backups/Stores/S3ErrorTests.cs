using Amazon.S3;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Raft.Backups.Stores;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups.Stores;

/// <summary>Tests the errors of S3 servers that MinIO does not produce.</summary>
public sealed class S3ErrorTests
{
    [Theory]
    [InlineData("NoSuchKey", true)]
    [InlineData("NoSuchBucket", false)]
    public async Task Deletion_succeeds_if_the_server_says_that_the_object_is_missing(string code, bool succeeds)
    {
        await using var server = WebApplication.Create(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"]);
        server.MapFallback(() => Results.Text($"<Error><Code>{code}</Code></Error>", "application/xml", statusCode: 404));
        await server.StartAsync();

        // Reading the dummy credentials puts them into this process's environment, so that the SDK searches for no others.
        Assert.Equal(BucketServer.Credentials["AWS_ACCESS_KEY_ID"], Environment.GetEnvironmentVariable("AWS_ACCESS_KEY_ID"));
        using var store = StoreUrl.Parse("url", $"s3://bucket?endpoint={server.Urls.Single()}").Open();

        var failure = await Record.ExceptionAsync(() => store.DeleteAsync("object", default));

        Assert.Equal(succeeds, failure is null);
    }

    [Fact]
    public void Denial_names_the_missing_permission()
    {
        var denied = new AmazonS3Exception("not authorized to perform: kms:Decrypt")
        {
            ErrorCode = "AccessDenied",
            StatusCode = System.Net.HttpStatusCode.Forbidden,
        };

        Assert.Contains("kms:Decrypt", StoreUrl.Parse("url", "s3://bucket").FindProvider()!.Describe(denied));
    }
}
