using Raft.Backups.Stores;

namespace Raft.Tests.Backups.Stores;

public sealed class StoreUrlTests
{
    [Theory]
    [InlineData("s3://bucket", "bucket", "")]
    [InlineData("S3://bucket/a b/c/", "bucket", "a b/c")]
    [InlineData("s3://bucket/a?region=eu-west-1&endpoint=http%3A%2F%2Fminio%3A9000&path-style=false", "bucket", "a")]
    [InlineData("azblob://container/a?account=name", "container", "a")]
    public void Url_of_a_bucket_is_parsed_and_printed(string text, string bucket, string path)
    {
        var url = StoreUrl.Parse("url", text);
        var (store, key) = StoreUrl.Parse("url", url.Append("x.raftbackup").ToString()).Split();

        Assert.Equal((bucket, path), (url.Bucket, url.Path));
        Assert.Equal((url.ToString(), "x.raftbackup"), (store.ToString(), key));
    }

    [Fact]
    public void Path_and_file_URL_name_the_same_folder()
    {
        var path = Path.Combine(Path.GetTempPath(), "my backups");

        Assert.All(
            [path, path + Path.DirectorySeparatorChar, new Uri(path).AbsoluteUri],
            text => Assert.Equal((true, path), (StoreUrl.Parse("url", text).IsLocal, StoreUrl.Parse("url", text).Path)));
    }

    [Theory]
    [InlineData("s3://user:SECRET@bucket")]
    [InlineData("s3://user:SECRET/more@bucket")]
    [InlineData("s3://bucket?secret-key=SECRET")]
    [InlineData("s3://bucket?endpoint=https://user:SECRET@host")]
    [InlineData("azblob://container?endpoint=https://host/%3Fsig=SECRET")]
    [InlineData("azblob://container?account=name&sig=SECRET")]
    [InlineData("https://account.blob.core.windows.net/container?sig=SECRET")]
    [InlineData("s3://minio:9000/bucket")]
    [InlineData("s3:/bucket")]
    [InlineData("s3://")]
    [InlineData("s3://bucket//prefix")]
    [InlineData("s3://bucket/../other")]
    [InlineData("s3://bucket?path-style=yes")]
    [InlineData("s3://bucket?region=a&region=b")]
    [InlineData("s3://bucket?endpoint=minio:9000")]
    [InlineData("gs://bucket")]
    [InlineData("file:backups")]
    public void Invalid_URL_is_refused_without_its_secret(string text)
    {
        var error = Assert.Throws<RaftConfigurationException>(() => StoreUrl.Parse("url", text));

        Assert.StartsWith("url = ", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", error.ToString(), StringComparison.Ordinal);
    }
}
