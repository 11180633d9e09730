using Azure;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Raft.Backups.Stores;

namespace Raft.Azure;

/// <summary>
/// Connects to an <c>azblob://</c> URL, with the environment variables of the Azure CLI, or else with the SDK's own chain of
/// credentials.
/// </summary>
internal sealed class AzureProvider : IBucketProvider
{
    private const string ConnectionVariable = "AZURE_STORAGE_CONNECTION_STRING";

    public IBucketClient Connect(StoreUrl url) => new AzureContainerClient(CreateService(url).GetBlobContainerClient(url.Bucket));

    public string? Describe(Exception failure) => failure switch
    {
        RequestFailedException { ErrorCode: "ContainerNotFound" } =>
            "the container does not exist; create it, or correct the URL",
        RequestFailedException { Status: 401 or 403 } denied =>
            $"access is denied ({denied.ErrorCode}); check the credentials, their permissions and the clock",
        RequestFailedException { Status: > 0 } refused =>
            $"{refused.ErrorCode ?? $"status {refused.Status}"}: {refused.Message.Split('\n')[0].Trim()}",
        AuthenticationFailedException =>
            $"no credentials were accepted; set {ConnectionVariable}, or give the process an identity "
            + $"({failure.Message.Split('\n')[0].Trim()})",
        _ => null,
    };

    private static BlobServiceClient CreateService(StoreUrl url)
    {
        // The SDK's default is its newest version, which Azurite refuses. No request here needs a later one.
        var options = new BlobClientOptions(BlobClientOptions.ServiceVersion.V2021_12_02) { Retry = { MaxRetries = 2 } };
        var account = url.Option("account");
        var endpoint = url.Option("endpoint") ?? (account is null ? null : $"https://{account}.blob.core.windows.net");
        var connected = Variable(ConnectionVariable) is { } connection ? new BlobServiceClient(connection, options) : null;
        if (endpoint is null)
        {
            return connected ?? throw new IOException($"the account is unknown; add ?account=NAME, or set {ConnectionVariable}");
        }

        // The application may have set the connection string for another account, which must not get the backups.
        var address = new Uri(endpoint);
        if (connected is not null && WithoutQuery(connected.Uri) == WithoutQuery(address))
        {
            return connected;
        }

        if (Variable("AZURE_STORAGE_SAS_TOKEN") is { } signature)
        {
            return new BlobServiceClient(address, new AzureSasCredential(signature), options);
        }

        return Variable("AZURE_STORAGE_KEY") is { } key
            ? new(address, new StorageSharedKeyCredential(account ?? new BlobUriBuilder(address).AccountName, key), options)
            : new(address, new DefaultAzureCredential(), options);
    }

    private static string WithoutQuery(Uri address) => address.GetLeftPart(UriPartial.Path).TrimEnd('/');

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name)?.Trim() is { Length: > 0 } value ? value : null;
}
